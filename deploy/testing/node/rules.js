// Tracks the rules of fault blocks. A node that ends forgets its rules, hits and ids, and a paused one misses a removal.

/** @typedef {{ nodes: Set<number>, hit: boolean, closed: boolean }} Rule */

exports.Rules = class Rules {
  #request;
  #remove;
  #running;
  /** @type {Map<number, Rule>} */
  #byId = new Map();
  /** @type {Promise<unknown>} */
  #last = Promise.resolve();

  /**
   * @param {(method: string, path: string, body?: object) => Promise<any>} request
   * @param {(id: number) => Promise<{ hits: number }>} remove
   * @param {() => number[]} running
   */
  constructor(request, remove, running) {
    this.#request = request;
    this.#remove = remove;
    this.#running = running;
  }

  /** @param {object} fault */
  add(fault) {
    return this.#inOrder(async () => {
      let id;
      // Restarted nodes may choose an id that a paused one still has.
      while (this.#byId.has((id = (await this.#request('POST', '/faults', fault)).id))) await this.#remove(id);
      const rule = { nodes: new Set(this.#running()), hit: false, closed: false };
      this.#byId.set(id, rule);
      return rule;
    });
  }

  /** @param {Rule} rule */
  close(rule) {
    rule.closed = true;
    return this.#inOrder(() => this.#removeClosed());
  }

  /** @type {(verb: string, node: number, command: () => Promise<void>) => Promise<void>} */
  aroundCommand(verb, node, command) {
    return this.#inOrder(async () => {
      if (this.#running().includes(node) && [...this.#byId.values()].some((rule) => rule.nodes.has(node) && !rule.hit)) {
        for (const { id, hits } of (await this.#request('GET', '/faults')).faults) {
          const rule = this.#byId.get(id);
          if (rule && hits) rule.hit = true;
        }
      }
      if (verb === 'kill' || verb === 'restart') this.#byId.forEach((rule) => rule.nodes.delete(node));
      await command();
      await this.#removeClosed();
    });
  }

  async #removeClosed() {
    for (const [id, rule] of this.#byId) {
      if (rule.closed && this.#running().some((node) => rule.nodes.has(node))) {
        this.#running().forEach((node) => rule.nodes.delete(node));
        if ((await this.#remove(id)).hits) rule.hit = true;
      }
      if (!rule.nodes.size) this.#byId.delete(id);
    }
  }

  /** @type {<T>(step: () => Promise<T>) => Promise<T>} */
  #inOrder(step) {
    return (this.#last = this.#last.then(step, step));
  }
};
