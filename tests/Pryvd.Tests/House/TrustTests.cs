using System.Text.RegularExpressions;

namespace Pryvd.Tests.House;

/// <summary>
/// promises.md and tests/DESIGN.md name the tests that cover each promise (G5). These tests compare both pages with the
/// tests that exist.
/// </summary>
public sealed partial class TrustTests
{
    private static readonly string Promises = Read("docs/contributing/promises.md");

    private static readonly string Pages = Promises + Read("tests/DESIGN.md");

    private static readonly IReadOnlyDictionary<string, string> Sources = Repository
        .Sources("tests")
        .SelectMany(file => Declared().Matches(File.ReadAllText(file)).Select(match => (Name: match.Groups[1].Value, File: file)))
        .GroupBy(found => found.Name)
        .ToDictionary(group => group.Key, group => string.Concat(group.Select(found => File.ReadAllText(found.File))));

    /// <summary>The invariants, then the promises of each chapter. An id never changes, so the list only grows.</summary>
    private static IEnumerable<string> Ids =>
        [
            .. Numbered("", 17),
            "19",
            "20",
            "22",
            "23",
            "24",
            "25",
            "28",
            "29",
            "35",
            "36",
            .. Numbered("M", 14),
            .. Numbered("O", 7),
            .. Numbered("R", 14),
            .. Numbered("H", 6),
            .. Numbered("S", 14),
            .. Numbered("T", 5),
            .. Numbered("V", 7),
            .. Numbered("G", 7),
        ];

    [Fact]
    public void Every_promise_appears_once_and_in_order() =>
        Assert.Equal(Ids, Rows().Matches(Promises).Select(row => row.Groups["id"].Value));

    [Fact]
    public void Every_promise_names_a_test_or_says_that_it_is_not_built() =>
        Assert.All(Rows().Matches(Promises), row => Assert.Matches(CoveredBy(), row.Groups["held"].Value));

    [Fact]
    public void Every_test_that_a_page_names_exists()
    {
        var missing = Named()
            .Matches(Pages)
            .Where(match => !Exists(match.Groups[1].Value, match.Groups[2].Value))
            .Select(match => match.Value);

        Assert.Empty(missing);
    }

    [Fact]
    public void Every_file_that_a_page_names_exists()
    {
        var missing = Paths()
            .Matches(Pages)
            .Select(match => match.Groups[1].Value)
            .Where(path => !Path.Exists(Path.Combine(Repository.Root, path)));

        Assert.Empty(missing);
    }

    [Fact]
    public void Every_page_that_a_source_names_exists()
    {
        string[] pages =
        [
            .. new[] { "docs", "examples", "src", "tests" }.SelectMany(folder =>
                Directory.EnumerateFiles(Path.Combine(Repository.Root, folder), "*.md", SearchOption.AllDirectories)
            ),
        ];

        var missing = Repository
            .Sources("src")
            .Concat(Repository.Sources("tests"))
            .SelectMany(file => PageNames().Matches(File.ReadAllText(file)).Select(match => (File: file, Page: match.Value)))
            .Where(cited => !pages.Any(page => page.EndsWith($"/{cited.Page}", StringComparison.Ordinal)));

        Assert.Empty(missing);
    }

    private static IEnumerable<string> Numbered(string prefix, int count) =>
        Enumerable.Range(1, count).Select(number => $"{prefix}{number}");

    private static string Read(string page) => File.ReadAllText(Path.Combine(Repository.Root, page));

    /// <summary>
    /// Returns whether the class exists and, if a method is given, whether a file that declares the class contains it.
    /// </summary>
    private static bool Exists(string type, string method) =>
        Sources.TryGetValue(type, out var source)
        && (method.Length == 0 || source.Contains($" {method}(", StringComparison.Ordinal));

    [GeneratedRegex(@"^\| (?<id>[A-Z]?\d+) \| .+ \| (?<held>.+) \|$", RegexOptions.Multiline)]
    private static partial Regex Rows();

    [GeneratedRegex(@"`(\w+Tests|tests/)|not built yet")]
    private static partial Regex CoveredBy();

    [GeneratedRegex(@"\bclass (\w+)")]
    private static partial Regex Declared();

    [GeneratedRegex(@"`([A-Z]\w*(?:Tests|Check))(?:\.(\w+))?`")]
    private static partial Regex Named();

    [GeneratedRegex(@"`((?:tests|docs|src)/[\w./]+)`")]
    private static partial Regex Paths();

    [GeneratedRegex(@"\b[\w/-]+(?:\.\w+/[\w/-]+)*\.md\b")]
    private static partial Regex PageNames();
}
