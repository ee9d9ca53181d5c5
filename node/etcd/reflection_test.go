package etcd_test

import (
	"testing"

	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"kv/node/nodetest/testsched"
)

// As grpcurl does, this test asks for the files of each service, and links them without any files of its own.
func TestReflectionDescribesEveryService(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := single(t)
		type request = reflectionpb.ServerReflectionRequest
		ask := func(req *request) *reflectionpb.ServerReflectionResponse {
			stream := must(reflectionpb.NewServerReflectionClient(c.conn).ServerReflectionInfo(c.ctx))
			expect(t, "the request", stream.Send(req), nil)
			expect(t, "its end", stream.CloseSend(), nil)
			return must(stream.Recv())
		}
		list := ask(&request{MessageRequest: new(reflectionpb.ServerReflectionRequest_ListServices)})
		services := list.GetListServicesResponse().GetService()
		expect(t, "whether there are services", len(services) > 0, true)
		for _, service := range services {
			symbol := &reflectionpb.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: service.Name}
			files := new(descriptorpb.FileDescriptorSet)
			answer := ask(&request{MessageRequest: symbol}).GetFileDescriptorResponse()
			for _, data := range answer.GetFileDescriptorProto() {
				file := new(descriptorpb.FileDescriptorProto)
				expect(t, "decoding a file", proto.Unmarshal(data, file), nil)
				files.File = append(files.File, file)
			}
			_, err := protodesc.NewFiles(files)
			if err != nil || len(files.File) == 0 {
				t.Errorf("%s has %d files: %v", service.Name, len(files.File), err)
			}
		}
	})
}
