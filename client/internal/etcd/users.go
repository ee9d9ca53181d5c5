package etcd

import (
	"bytes"
	"cmp"
	"context"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	kvv1 "kv/proto/kv/v1"
)

// users returns the user who is logged in, with those permissions that are for a prefix. etcd shows each user their own
// roles. The name of a user who has only a certificate is not known here.
func (s server) users(ctx context.Context) (*kvv1.ListUsersResponse, error) {
	name, auth := s.all.login.user, pb.NewAuthClient(s.conn)
	if name == "" {
		return nil, unsupported(kvv1.Auth_ListUsers_FullMethodName)
	}
	user, err := s.call(ctx, auth.UserGet, &pb.AuthUserGetRequest{Name: name})
	if err != nil {
		return nil, err
	}
	grants := new(kvv1.Grants)
	for _, roleName := range user.Roles {
		if roleName == "root" { // it needs no permissions, and need not exist
			grants.Admin = true
			continue
		}
		role, err := s.call(ctx, auth.RoleGet, &pb.AuthRoleGetRequest{Role: roleName})
		if err != nil {
			return nil, err
		}
		for _, p := range role.Perm {
			prefix, ok := prefixOf(p)
			if ok && p.PermType != authpb.Permission_WRITE {
				grants.Read = append(grants.Read, prefix)
			}
			if ok && p.PermType != authpb.Permission_READ {
				grants.Write = append(grants.Write, prefix)
			}
		}
	}
	return &kvv1.ListUsersResponse{Header: s.header(ctx, user.Header), Users: []*kvv1.User{{Name: name, Grants: grants}}}, nil
}

// prefixOf returns the prefix whose keys a permission is for, and whether it is for such a range.
func prefixOf(p *authpb.Permission) (prefix []byte, ok bool) {
	noEnd := []byte{0}
	if bytes.Equal(p.Key, noEnd) && bytes.Equal(p.RangeEnd, noEnd) {
		return []byte{}, true
	}
	return p.Key, string(p.RangeEnd) == cmp.Or(kvv1.PrefixEnd(string(p.Key)), string(noEnd))
}
