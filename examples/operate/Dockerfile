# An image that contains only kv. compose.yaml and the Helm chart run it. docs/operate/services.md shows how to build
# and run it alone.

FROM docker.io/library/golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o /kv ./cmd/kv
RUN go run ./cmd/internal/notices ./cmd/kv >/NOTICES.txt
RUN mkdir /data /image && mkdir -m 1777 /image/tmp

FROM scratch
COPY --from=build /kv /bin/kv
COPY --from=build /NOTICES.txt /usr/share/licenses/kv/NOTICES.txt
# A node needs no /tmp, but a playground and commands such as `kv restore` do.
COPY --from=build /image /
# A new volume inherits the owner of this directory. For a bind mount, set the owner yourself.
COPY --from=build --chown=65532:65532 /data /data
USER 65532:65532
# Commands beside a secured member act as that member. Where it has no such file, they ignore the variable.
ENV DATA_DIR=/data KV_CREDENTIALS=/data/member.pem
VOLUME /data
EXPOSE 8080 9090
ENTRYPOINT ["/bin/kv"]
