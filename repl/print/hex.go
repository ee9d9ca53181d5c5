package print

import (
	"encoding/hex"
	"reflect"
)

// hexSuffix ends the names of keys and values in hexadecimal.
const hexSuffix = "_hex"

// inHex returns a copy of an answer whose keys and values are hexadecimal digits.
func inHex(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	toHex(c)
	return c
}

// toHex replaces the keys and values in v. It copies what v shares with other values.
func toHex(v reflect.Value) {
	t := v.Type()
	switch {
	case v.Kind() == reflect.Struct:
		for _, f := range v.Fields() {
			toHex(f)
		}
	case !v.CanSet() || v.IsZero():
	case t == reflect.TypeFor[Bytes]() || t == reflect.TypeFor[Raw]():
		v.SetBytes([]byte(hex.EncodeToString(v.Bytes())))
	case v.Kind() == reflect.Pointer:
		v.Set(inHex(v.Elem()).Addr())
	case v.Kind() == reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(t, 0, v.Len()), v))
		for i := range v.Len() {
			toHex(v.Index(i))
		}
	case v.Kind() == reflect.Func && t.CanSeq2():
		all := reflect.ValueOf(v.Interface())
		v.Set(reflect.MakeFunc(t, func(yield []reflect.Value) []reflect.Value {
			for element, err := range all.Seq2() {
				if !yield[0].Call([]reflect.Value{inHex(element), err})[0].Bool() {
					break
				}
			}
			return nil
		}))
	}
}
