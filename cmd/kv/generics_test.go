package main

import (
	"reflect"
	"strings"
	"testing"

	"kv/node"
	"kv/node/fsm"
	"kv/repl/script"
)

// TestNoGenericContainerIsReachable keeps the build fast. The compiler builds the methods of a generic type again in
// every package that can reach the type through fields, and most packages can reach a node or a session. Hold such a
// container as an interface, as node/fsm/index.go does. The small generic types of the standard library are allowed.
func TestNoGenericContainerIsReachable(t *testing.T) {
	t.Parallel()
	seen := make(map[reflect.Type]bool)
	var visit func(typ reflect.Type, path string)
	visit = func(typ reflect.Type, path string) {
		if seen[typ] {
			return
		}
		seen[typ] = true
		root, _, _ := strings.Cut(typ.PkgPath(), "/")
		isStandard := root != "kv" && !strings.Contains(root, ".")
		if typ.Kind() == reflect.Struct && strings.Contains(typ.Name(), "[") && !isStandard {
			t.Errorf("%s is the generic type %s", path, typ)
			return
		}
		switch typ.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Chan, reflect.Map:
			visit(typ.Elem(), path)
		case reflect.Struct:
			if root != "kv" && !isStandard { // what another module holds cannot be changed here
				return
			}
			for f := range typ.Fields() {
				visit(f.Type, path+"."+f.Name)
			}
		}
	}
	visit(reflect.TypeFor[node.Node](), "Node")
	visit(reflect.TypeFor[script.Session](), "Session")
	if !seen[reflect.TypeFor[fsm.Machine]()] {
		t.Error("the search has not reached the state machine")
	}
}
