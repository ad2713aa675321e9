"""run.py FOLDER MODULE...: runs the tests and writes their counts to FOLDER for tests/totals.py. MODULE may end in .Class.test.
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
    return result.testsRun, len(result.skipped), [[test.id(), trace[-1000:]] for test, trace in result.failures + result.errors]


def list_classes():
    modules = sorted(path.stem for path in pathlib.Path(__file__).parent.glob("test_*.py"))
    for classes, mark in zip(classes_of(modules), ("", " timed")):
        for tests in classes:
            kind = type(tests[0])
            print(f"{kind.__module__}.{kind.__name__}{mark}")


def main():
    if sys.argv[1] == "--list":
        return list_classes()
    folder, names = pathlib.Path(sys.argv[1]), sys.argv[2:]
    beside, alone = classes_of(names)
    with multiprocessing.Pool(2) as pool:
        done = pool.map(run, beside, chunksize=1)
    done += [run(tests) for tests in alone]
    failures = [failure for _, _, failed in done for failure in failed]
    skipped = sum(skips for _, skips, _ in done)
    numbers = {"passed": sum(count for count, _, _ in done) - len(failures) - skipped, "failed": len(failures), "skipped": skipped, "failures": failures}
    folder.mkdir(parents=True, exist_ok=True)
    (folder / f"{names[0]}.numbers").write_text(json.dumps(numbers))
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
