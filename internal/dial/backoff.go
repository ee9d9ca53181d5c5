package dial

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
)

// EndBackoff makes a connection to a Target dial again now, if its last attempt has failed.
//
// ResetConnectBackoff reads a map without gRPC's lock. A connection that is being opened writes to that map, and the
// program would crash. One that has failed has already done so.
func EndBackoff(conn *grpc.ClientConn) {
	if conn.GetState() == connectivity.TransientFailure {
		conn.ResetConnectBackoff()
	}
}
