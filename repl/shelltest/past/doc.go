// Package past has the model test of `undo`, `revert` and `restore`. It has only tests. DESIGN.md explains them.
package past
