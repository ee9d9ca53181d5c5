package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// These numbers are from the binary format of WebAssembly.
const (
	moduleHeaderSize = 8
	globalSection    = 6
	exportSection    = 7
	exportsGlobal    = 3
)

// exportRegisters returns a module that also exports each of its globals, as register0, register1 and so on. Go keeps
// its stack pointer and its other registers in globals, which undo must restore together with the memory.
func exportRegisters(module []byte) ([]byte, error) {
	var globals uint64
	for at := moduleHeaderSize; at < len(module); {
		// A section has an ID and a size. These two kinds go on with the number of their items.
		size, sizeLength := binary.Uvarint(module[at+1:])
		begin := at + 1 + sizeLength
		if sizeLength <= 0 || size > uint64(len(module)-begin) {
			break
		}
		end := begin + int(size)
		count, countLength := binary.Uvarint(module[begin:end])
		if module[at] == globalSection {
			globals = min(count, size) // each takes some bytes
		}
		if module[at] == exportSection && globals > 0 && countLength > 0 {
			exports := append(binary.AppendUvarint(nil, count+globals), module[begin+countLength:end]...)
			for i := range globals {
				name := fmt.Sprint("register", i)
				exports = append(append(exports, byte(len(name))), name...)
				exports = binary.AppendUvarint(append(exports, exportsGlobal), i)
			}
			newSize := binary.AppendUvarint(nil, uint64(len(exports)))
			return slices.Concat(module[:at+1], newSize, exports, module[end:]), nil
		}
		at = end
	}
	return nil, errors.New("the compiled program lacks the sections for globals and exports")
}
