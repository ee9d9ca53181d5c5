package server

import (
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	kvv1 "kv/proto/kv/v1"
)

// method is a method of the client API.
type method struct {
	name     string // "/SERVICE/METHOD"
	service  string
	response protoreflect.MessageType
}

// methodOf returns the method that a request is named after; the zero value if there is none.
func methodOf(req proto.Message) method { return methods()[req.ProtoReflect().Descriptor()] }

var methods = sync.OnceValue(func() map[protoreflect.MessageDescriptor]method {
	all := make(map[protoreflect.MessageDescriptor]method)
	for _, name := range []string{
		kvv1.KV_ServiceDesc.ServiceName, kvv1.Leases_ServiceDesc.ServiceName, kvv1.Cluster_ServiceDesc.ServiceName, kvv1.Auth_ServiceDesc.ServiceName,
		kvv1.Backups_ServiceDesc.ServiceName,
		kvv1.Peers_ServiceDesc.ServiceName,
	} {
		service, _ := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(name)) // package kvv1 registers all of these
		list := service.(protoreflect.ServiceDescriptor).Methods()
		for i := range list.Len() {
			if m := list.Get(i); m.Input().Name() == m.Name()+"Request" {
				response, _ := protoregistry.GlobalTypes.FindMessageByName(m.Output().FullName())
				all[m.Input()] = method{"/" + name + "/" + string(m.Name()), name, response}
			}
		}
	}
	return all
})
