// Run from the root of the project. Files that begin with @ts-nocheck have no types, and are left out here, too.
import { readdirSync, readFileSync } from 'node:fs'
import js from '@eslint/js'
import globals from 'globals'

const untyped = readdirSync('repl/page/web')
  .map(name => `repl/page/web/${name}`)
  .filter(file => readFileSync(file, 'utf8').startsWith('// @ts-nocheck'))

export default [
  { ignores: untyped },
  js.configs.recommended,
  { languageOptions: { globals: globals.browser } },
]
