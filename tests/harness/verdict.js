const problemsShown = 50;

/** What a suite has found. */
export class Verdict {
  #passed = 0;
  #failed = 0;

  /** Prints a line for a part of the suite, and what went wrong in it. */
  add(what, problems) {
    const isGood = problems.length === 0;
    console.log(`${isGood ? 'ok    ' : 'FAILED'}  ${what}`);
    for (const problem of problems.slice(0, problemsShown)) console.log(`  ${problem}`);
    if (isGood) this.#passed++;
    else this.#failed++;
  }

  /** Prints the total, and ends this process. */
  end(suite) {
    console.log(`${suite}: ${this.#passed} passed, ${this.#failed} failed`);
    process.exit(this.#failed === 0 ? 0 : 1);
  }
}
