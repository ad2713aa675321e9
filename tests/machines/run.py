"""run.py REPORT MODULE...: runs the tests and writes their results to REPORT for tests/runner. MODULE may end in .Class.test.
run.py --list: prints all classes. The line of a class that measures time ends in the word 'timed'."""

import io
import json
import multiprocessing
import pathlib
import sys
import unittest


def classes_of(names):
    """Groups the tests by class, in two lists: classes that can run in parallel, and classes that measure time and run alone."""
    found = {}
    suites = [unittest.defaultTestLoader.loadTestsFromNames(names)]
    while suites:
        for test in suites.pop():
            if isinstance(test, unittest.TestSuite):
                suites.append(test)
            else:
                found.setdefault(type(test), []).append(test)
    return [[tests for kind, tests in found.items() if getattr(kind, "MEASURES", False) == measures] for measures in (False, True)]


def run(tests):
    said = io.StringIO()
    result = unittest.TextTestRunner(stream=said, verbosity=2).run(unittest.TestSuite(tests))
    print(said.getvalue(), flush=True)
    # After a failed setUpClass, the tests have not run.
    found = {test.id(): {"outcome": "passed" if result.testsRun else "skipped"} for test in tests}
    for outcome, items in (("skipped", result.skipped), ("failed", result.failures + result.errors)):
        found |= {getattr(test, "test_case", test).id(): {"outcome": outcome, "message": text[-1000:]} for test, text in items}
    steps = [step for test in tests for step in getattr(test, "step_results", [])]
    return [{"name": name, **fields} for name, fields in found.items()] + steps


def list_classes():
    modules = sorted(path.stem for path in pathlib.Path(__file__).parent.glob("test_*.py"))
    for classes, mark in zip(classes_of(modules), ("", " timed")):
        for tests in classes:
            kind = type(tests[0])
            print(f"{kind.__module__}.{kind.__name__}{mark}")


def main():
    if sys.argv[1] == "--list":
        return list_classes()
    report, names = pathlib.Path(sys.argv[1]), sys.argv[2:]
    beside, alone = classes_of(names)
    with multiprocessing.Pool(2) as pool:
        done = pool.map(run, beside, chunksize=1)
    done += [run(tests) for tests in alone]
    results = [result for of_class in done for result in of_class]
    report.parent.mkdir(parents=True, exist_ok=True)
    report.write_text(json.dumps(results, indent=2))
    return 1 if any(result["outcome"] == "failed" for result in results) else 0


if __name__ == "__main__":
    sys.exit(main())
