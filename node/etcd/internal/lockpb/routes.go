// Package lockpb has etcd's services Lock and Election. etcd publishes them only in the module of its server.
package lockpb

import (
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Routes returns the services under etcd's names.
var Routes = sync.OnceValue(func() []grpc.ServiceDesc {
	return []grpc.ServiceDesc{moveTo("v3lockpb", Lock_ServiceDesc), moveTo("v3electionpb", Election_ServiceDesc)}
})

// moveTo returns a service as one of another protobuf package. For gRPC reflection it registers that name, unless the
// program links etcd's own messages. Those are registered before main begins, so there is no conflict.
func moveTo(pkg string, d grpc.ServiceDesc) grpc.ServiceDesc {
	service := File_kv_etcd_lock_proto.Services().ByName(protoreflect.FullName(d.ServiceName).Name())
	path := "kv/etcd/" + pkg + ".proto"
	d.ServiceName, d.Metadata = pkg+"."+string(service.Name()), path
	if _, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(d.ServiceName)); err == nil {
		return d
	}
	file, err := protodesc.NewFile(&descriptorpb.FileDescriptorProto{
		Name: &path, Package: &pkg, Syntax: new("proto3"), Dependency: []string{File_kv_etcd_lock_proto.Path()},
		Service: []*descriptorpb.ServiceDescriptorProto{protodesc.ToServiceDescriptorProto(service)},
	}, protoregistry.GlobalFiles)
	if err == nil {
		err = protoregistry.GlobalFiles.RegisterFile(file)
	}
	if err != nil {
		panic(err) // the descriptors are part of the program
	}
	return d
}
