// What a person sees of the page without scrolling. first_test.go calls these functions.
() => {
  const all = selector => [...document.querySelectorAll(selector)]
  const texts = selector => all(selector).map(e => e.textContent)

  // Returns the characters of an element whose upper and lower ends are both in view.
  const readable = selector => {
    const element = document.querySelector(selector)
    if (!element) return ''
    const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT), range = new Range()
    let seen = ''
    while (walker.nextNode()) {
      const node = walker.currentNode
      for (let i = 0; i < node.length; i++) {
        range.setStart(node, i)
        range.setEnd(node, i + 1)
        const { x, width, top, bottom } = range.getBoundingClientRect()
        const isInView = [top + 2, bottom - 2].every(y => element.contains(document.elementFromPoint(x + width / 2, y)))
        if (isInView || /\s/.test(node.data[i])) seen += node.data[i]
      }
    }
    return seen.replace(/\s+/g, ' ')
  }
  const isWhole = selector => readable(selector) === texts(selector)[0]?.replace(/\s+/g, ' ')

  // Returns the labels of messages that lie on an arrow.
  const coveringLabels = () => {
    const points = all('#messages .shaft').flatMap(shaft =>
      Array.from({ length: shaft.getTotalLength() }, (_, length) => shaft.getPointAtLength(length)))
    return all('#messages .box').filter(box => points.some(p => box.isPointInFill(p))).map(box => box.parentNode.textContent)
  }

  // From now on, window.movesOfNodes gets the headline whenever a node changes its place.
  const watchNodes = () => {
    const places = () => all('[data-member] .halo').map(e => e.getBoundingClientRect()).map(({ x, y }) => [x, y].map(Math.round)).join()
    let last = places()
    window.movesOfNodes = []
    setInterval(() => {
      if (places() !== last) window.movesOfNodes.push(texts('#sentence')[0])
      last = places()
    }, 50)
  }

  return { texts, readable, isWhole, coveringLabels, watchNodes }
}
