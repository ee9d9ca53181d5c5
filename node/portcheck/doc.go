// Package portcheck tries the ports of another node, and explains why a port cannot be reached.
package portcheck
