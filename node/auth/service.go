package auth

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/x509"
	"math/rand/v2"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/internal/pki"
	"kv/node/fsm"
	"kv/node/portcheck"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	defaultTokenTTL = time.Hour
	maxTokenTTL     = 30 * 24 * time.Hour
	maxValid        = 10 * 366 * 24 * time.Hour
	// maxGrantBytes bounds the grants of a user, as encoded.
	maxGrantBytes = 8 << 10
)

// Service is the gRPC service Auth of a member. All fields are required. Calls that write must run on the leader.
type Service struct {
	Guard   *Guard
	Machine *fsm.Machine
	// Self is this member as it runs, which may differ from its row in the member table.
	Self *kvv1.Member
	// Write replicates a command. Its errors are those of package kverr.
	Write func(context.Context, *kvv1.Command) error
	// Join adds a node as a learner. It calls admit after all other checks have passed, and while the membership
	// cannot change.
	Join   func(ctx context.Context, req *kvv1.JoinRequest, admit func() error) error
	Header func() *kvv1.Header
}

var _ kvv1.AuthServer = (*Service)(nil)

// AddUser implements kvv1.AuthServer. Errors: ErrInvalid, ErrUserExists, and those of a write.
func (s *Service) AddUser(ctx context.Context, req *kvv1.AddUserRequest) (*kvv1.AddUserResponse, error) {
	if err := checkUser(req.GetName(), req.GetGrants()); err != nil {
		return nil, err
	}
	user := &kvv1.User{Name: req.GetName(), Id: rand.Uint64() | 1, Grants: req.GetGrants()}
	err := s.Write(ctx, &kvv1.Command{Op: &kvv1.Command_AddUser{AddUser: user}})
	return &kvv1.AddUserResponse{Header: s.Header()}, err
}

// SetGrants implements kvv1.AuthServer. Errors: ErrInvalid, ErrUserNotFound, and those of a write.
func (s *Service) SetGrants(ctx context.Context, req *kvv1.SetGrantsRequest) (*kvv1.SetGrantsResponse, error) {
	if err := checkUser(req.GetName(), req.GetGrants()); err != nil {
		return nil, err
	}
	set := &kvv1.SetGrantsCommand{Name: req.GetName(), Grants: req.GetGrants()}
	err := s.Write(ctx, &kvv1.Command{Op: &kvv1.Command_SetGrants{SetGrants: set}})
	return &kvv1.SetGrantsResponse{Header: s.Header()}, err
}

func checkUser(name string, grants *kvv1.Grants) error {
	if err := pki.CheckName(name); err != nil {
		return kverr.ErrInvalid.Withf("invalid user name %.100q: %v", name, err)
	}
	if size := proto.Size(grants); size > maxGrantBytes {
		return kverr.ErrInvalid.Withf("the grants have %d bytes, but the maximum is %d", size, maxGrantBytes)
	}
	if err := kvv1.CheckKnown(grants); err != nil {
		return kverr.ErrInvalid.WithCause(err)
	}
	return nil
}

// RemoveUser implements kvv1.AuthServer. Errors: ErrUserNotFound, and those of a write.
func (s *Service) RemoveUser(ctx context.Context, req *kvv1.RemoveUserRequest) (*kvv1.RemoveUserResponse, error) {
	remove := &kvv1.RemoveUserCommand{Name: req.GetName()}
	err := s.Write(ctx, &kvv1.Command{Op: &kvv1.Command_RemoveUser{RemoveUser: remove}})
	return &kvv1.RemoveUserResponse{Header: s.Header()}, err
}

// ListUsers implements kvv1.AuthServer. Errors: those of a linearizable read.
func (s *Service) ListUsers(ctx context.Context, _ *kvv1.ListUsersRequest) (*kvv1.ListUsersResponse, error) {
	if err := s.Guard.CatchUp(ctx); err != nil {
		return nil, err
	}
	resp, caller := &kvv1.ListUsersResponse{Header: s.Header()}, CallerOf(ctx)
	for _, u := range s.Machine.Users().All() {
		if caller.Admin() || u.GetId() == caller.ID() {
			resp.Users = append(resp.Users, u)
		}
	}
	return resp, nil
}

// CreateToken implements kvv1.AuthServer. Errors: ErrInvalid, ErrUserNotFound, ErrExternalCA, and those of a write.
func (s *Service) CreateToken(ctx context.Context, req *kvv1.CreateTokenRequest) (*kvv1.CreateTokenResponse, error) {
	k, kind := s.Guard.Keyring, kindOf(req.GetUser())
	switch {
	case kind == pki.User && k.External():
		return nil, kverr.ErrExternalCA
	case req.GetTtlMs() > uint64(maxTokenTTL.Milliseconds()):
		return nil, kverr.ErrInvalid.Withf("a token lasts at most 30 days")
	case req.GetValidMs() != 0 && kind != pki.User:
		return nil, kverr.ErrInvalid.Withf("only a user's certificate can have a fixed lifetime, but no user is named")
	case req.GetValidMs() > uint64(maxValid.Milliseconds()):
		return nil, kverr.ErrInvalid.Withf("a certificate is valid for at most 10 years")
	}
	token, now := pki.NewToken(kind, k.Credentials().CAs[0]), k.cfg.Now()
	add := &kvv1.AddTokenCommand{NowMs: now.UnixMilli(), Token: &kvv1.Token{
		Hash:      hashOf(token.Secret),
		User:      req.GetUser(),
		ExpiresMs: now.Add(cmp.Or(millis(req.GetTtlMs()), defaultTokenTTL)).UnixMilli(),
		ValidMs:   req.GetValidMs(),
	}}
	if err := s.Write(ctx, &kvv1.Command{Op: &kvv1.Command_AddToken{AddToken: add}}); err != nil {
		return nil, err
	}
	return &kvv1.CreateTokenResponse{Header: s.Header(), Token: token.Text()}, nil
}

// Login implements kvv1.AuthServer. Errors: ErrInvalidToken, ErrInvalid, and those of a write.
func (s *Service) Login(ctx context.Context, req *kvv1.LoginRequest) (*kvv1.LoginResponse, error) {
	r, err := s.checkToken(ctx, pki.User, req.GetSecret(), req.GetCsr())
	if err != nil {
		return nil, err
	}
	if err := s.Write(ctx, r.command); err != nil {
		return nil, err
	}
	certificate, err := s.issue(r.token.GetUser(), r.key, millis(r.token.GetValidMs()))
	if err != nil {
		return nil, err
	}
	s.Guard.audit(ctx, "action", "login", "user", r.token.GetUser(), "fingerprint", pki.Fingerprint(r.key))
	resp := &kvv1.LoginResponse{Header: s.Header(), Certificate: certificate, Ca: s.Guard.Keyring.ca.Load().Certificate.Raw}
	for _, m := range s.Machine.Members() {
		resp.Addresses = append(resp.Addresses, m.GetKvAddress())
	}
	return resp, nil
}

// Enroll implements kvv1.AuthServer. Errors: ErrInvalidToken, ErrInvalid, and those of Join.
func (s *Service) Enroll(ctx context.Context, req *kvv1.EnrollRequest) (*kvv1.EnrollResponse, error) {
	k, row := s.Guard.Keyring, req.GetMember()
	r, err := s.checkToken(ctx, pki.Member, req.GetSecret(), req.GetCsr())
	switch {
	case err != nil:
		return nil, err
	case row == nil:
		return &kvv1.EnrollResponse{Header: s.Header(), ClusterVersion: s.Machine.Version()}, nil
	case row.GetIncarnation() != pki.Fingerprint(r.key):
		return nil, kverr.ErrInvalid.Withf("the incarnation is not the fingerprint of the key")
	case k.External() != req.GetExternalCa():
		return nil, otherKindOfCA(k)
	}
	leader, _ := s.Machine.Member(s.Header().GetLeader().GetName())
	if req.GetCheckLoopback() && portcheck.OnLoopback(leader.GetRaftAddress()) {
		return &kvv1.EnrollResponse{Header: s.Header(), LoopbackLeader: leader}, nil
	}
	err = s.Join(ctx, &kvv1.JoinRequest{Member: row, Learner: req.GetLearner()}, func() error {
		for _, m := range s.Machine.Members() {
			if m.GetIncarnation() == row.GetIncarnation() && m.GetName() != row.GetName() {
				return kverr.ErrInvalidToken.Withf("member %q has already joined with this key", m.GetName())
			}
		}
		return s.Write(ctx, r.command)
	})
	if err != nil {
		return nil, err
	}
	s.Guard.audit(ctx, "action", "join", "member", row.GetName(), "address", row.GetRaftAddress(), "fingerprint", row.GetIncarnation())
	resp := &kvv1.EnrollResponse{Header: s.Header(), Members: s.Machine.Members()}
	for _, m := range resp.Members {
		if m.GetName() == s.Self.GetName() { // right after an upgrade, the leader's row names its old release
			m.Version = s.Self.GetVersion()
		}
	}
	_, resp.ClusterName = s.Machine.Cluster()
	if ca := k.ca.Load(); ca != nil {
		resp.Ca = ca.Encode()
	}
	resp.LeaderAdmissions = k.LeaderAdmissions()
	resp.Admission, err = s.admit(row)
	return resp, err
}

// Admit is Enroll for a node that has proved the join secret, and so has the CA. It calls add, and returns the node's admission.
// Errors: ErrInvalid, and those of add.
func (s *Service) Admit(ctx context.Context, req *kvv1.AdmitRequest, add func() error) ([]byte, error) {
	k, row := s.Guard.Keyring, req.GetMember()
	if k.External() != req.GetExternalCa() {
		return nil, otherKindOfCA(k)
	}
	if err := add(); err != nil {
		return nil, err
	}
	s.Guard.audit(ctx, "action", "join", "member", row.GetName(), "address", row.GetRaftAddress(), "fingerprint", row.GetIncarnation())
	return s.admit(row)
}

func otherKindOfCA(k *Keyring) error {
	if k.External() {
		return kverr.ErrInvalid.Withf("the cluster uses an external CA: start the node with -tls-ca, -tls-cert and -tls-key")
	}
	return kverr.ErrInvalid.Withf("the cluster has its own CA: start the node without -tls-ca, -tls-cert and -tls-key")
}

// admit returns the admission of a member that has joined.
func (s *Service) admit(row *kvv1.Member) ([]byte, error) {
	index, term := s.Machine.Applied() // first, so that it was still a member at that entry
	if now, _ := s.Machine.Member(row.GetName()); now.GetIncarnation() != row.GetIncarnation() {
		return nil, kverr.ErrRemoved.Withf("node %q was removed while it joined", row.GetName())
	}
	clusterID, _ := s.Machine.Cluster()
	return s.Guard.Keyring.admit(clusterID, admission{Member: row.GetName() + "@" + row.GetIncarnation(), Term: term, Index: index})
}

// redemption is a token that the owner of a key may use, and the command that uses it.
type redemption struct {
	token   *kvv1.Token
	key     crypto.PublicKey
	command *kvv1.Command
}

// checkToken checks a token without a write, so that strangers cannot fill the log. The state machine checks it again.
func (s *Service) checkToken(ctx context.Context, kind pki.Kind, secret string, csr []byte) (redemption, error) {
	key, err := keyOf(csr)
	if err != nil {
		return redemption{}, err
	}
	if err := s.Guard.CatchUp(ctx); err != nil {
		return redemption{}, err
	}
	redeem := &kvv1.RedeemTokenCommand{Hash: hashOf(secret), Key: pki.Fingerprint(key), NowMs: s.Guard.Keyring.cfg.Now().UnixMilli()}
	token, err := s.Machine.Users().Redeemable(redeem)
	if err != nil {
		return redemption{}, kverr.ErrInvalidToken.Withf("%v", err)
	}
	if kindOf(token.GetUser()) != kind {
		return redemption{}, kverr.ErrInvalidToken.Withf("the token is not for a %s", kind)
	}
	return redemption{token, key, &kvv1.Command{Op: &kvv1.Command_RedeemToken{RedeemToken: redeem}}}, nil
}

// keyOf returns the key of a certificate signing request. Other types of keys could be slow to verify.
func keyOf(der []byte) (crypto.PublicKey, error) {
	if csr, err := x509.ParseCertificateRequest(der); err == nil {
		if key, ok := csr.PublicKey.(*ecdsa.PublicKey); ok && key.Curve == elliptic.P256() && csr.CheckSignature() == nil {
			return key, nil
		}
	}
	return nil, kverr.ErrInvalid.Withf("expected a certificate signing request for an ECDSA P-256 key")
}

// Renew implements kvv1.AuthServer. Errors: ErrPermissionDenied, ErrExternalCA.
func (s *Service) Renew(ctx context.Context, _ *kvv1.RenewRequest) (*kvv1.RenewResponse, error) {
	p, err := peerOf(ctx)
	if err != nil || p.Kind != pki.User || !pki.IsRenewable(p.certificate) {
		return nil, kverr.ErrPermissionDenied.Withf("this certificate cannot be renewed")
	}
	certificate, err := s.issue(p.Name, p.certificate.PublicKey, 0)
	return &kvv1.RenewResponse{Header: s.Header(), Certificate: certificate}, err
}

// issue returns a user's certificate as DER. If valid is 0, it has the usual lifetime and can be renewed.
func (s *Service) issue(user string, key crypto.PublicKey, valid time.Duration) ([]byte, error) {
	k := s.Guard.Keyring
	if k.External() {
		return nil, kverr.ErrExternalCA
	}
	subject := Subject{Identity: pki.Identity{Kind: pki.User, Name: user}, Key: key, Lifetime: cmp.Or(valid, k.cfg.Lifetime), Renewable: valid == 0}
	certificate, err := k.ca.Load().Issue(subject, k.cfg.Now())
	if err != nil {
		return nil, err
	}
	return certificate.Raw, nil
}

// kindOf returns the kind of a token by its user.
func kindOf(user string) pki.Kind {
	if user == "" {
		return pki.Member
	}
	return pki.User
}

func hashOf(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

func millis(ms uint64) time.Duration { return time.Duration(ms) * time.Millisecond }
