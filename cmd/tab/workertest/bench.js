// Measures undo over the whole course. `make site-bench` runs it.
import { takeTwice } from './course.js'
import { Tab } from './tab.js'

const median = values => values.toSorted((a, b) => a - b)[values.length >> 1]

const tab = await Tab.open()
for (const name of tab.lessons()) takeTwice(tab, name)
const { checkpoints, undos, bytes } = tab.costs
console.log(`a checkpoint: ${median(checkpoints).toFixed(1)} ms of processor time, the median of ${checkpoints.length}`)
console.log(`an undo: ${median(undos).toFixed(1)} ms of processor time, the median of ${undos.length}`)
console.log(`all checkpoints: at most ${(bytes / 2 ** 20).toFixed(0)} MiB`)
