package fsm

import (
	"testing"
	"unsafe"
)

// A message has what its item has, and shares the memory of the value.
func TestItemMessages(t *testing.T) {
	t.Parallel()
	first := newItem([]byte("key"), []byte("one"), 3, nil, 0)
	it := newItem([]byte("key"), []byte("value"), 7, first, 5)
	if it.Key != "key" || string(it.Value) != "value" || it.CreateRevision != 3 || it.ModRevision != 7 || it.Version != 2 || it.Lease != 5 {
		t.Errorf("the second version is %s", show([]*Item{it}))
	}
	kv := it.Message(false)
	if back := ItemOf(kv); !sameItem(back, it) {
		t.Errorf("%s became %s", show([]*Item{it}), show([]*Item{back}))
	}
	if unsafe.SliceData(kv.GetValue()) != unsafe.SliceData(it.Value) {
		t.Error("the message has a copy of the value")
	}
	if kv := it.Message(true); kv.GetValue() != nil {
		t.Error("a message of the key only has a value")
	}
	if (*Item)(nil).Message(false) != nil || ItemOf(nil) != nil {
		t.Error("a key that does not exist has a message or an item")
	}
}

// An item fits into the allocator's size of 96 bytes. The next one is 112.
func TestItemsAreSmall(t *testing.T) {
	t.Parallel()
	if n := unsafe.Sizeof(Item{}); n > 96 {
		t.Errorf("an item has %d bytes", n)
	}
}
