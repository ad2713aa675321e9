using System.Text.Json;
using System.Text.RegularExpressions;

namespace Pryvd.Tests.Web;

/// <summary>
/// V1: the node serves the entire dashboard, and every API call that the dashboard makes exists. Its appearance is not tested.
/// </summary>
public sealed partial class DashboardTests(WebNode web) : IClassFixture<WebNode>
{
    [Fact]
    public async Task Every_file_that_the_page_needs_comes_from_the_node_itself()
    {
        var files = await FilesAsync();

        Assert.Contains("style.css", files.Keys);
        Assert.Contains("list.js", files.Keys);
        Assert.All(files.Values, text => Assert.DoesNotMatch(ExternalReference(), text));
        using var page = await web.Port.GetAsync("");
        Assert.Contains(
            "default-src 'none'; script-src 'self'",
            Assert.Single(page.Headers.GetValues("Content-Security-Policy")),
            StringComparison.Ordinal
        );
        using var known = new HttpRequestMessage(HttpMethod.Get, "")
        {
            Headers = { { "If-None-Match", page.Headers.ETag!.Tag } },
        };
        Assert.Equal(System.Net.HttpStatusCode.NotModified, (await web.Port.SendAsync(known)).StatusCode);
    }

    [Fact]
    public async Task Every_API_call_of_the_page_is_read_only_and_has_valid_parameters()
    {
        var methods = JsonDocument
            .Parse(await web.Port.GetStringAsync("v1"))
            .RootElement.GetProperty("methods")
            .EnumerateArray()
            .ToDictionary(method => method.GetProperty("path").GetString()!["/v1/".Length..]);

        var calls = (await FilesAsync()).Values.SelectMany(text => Calls().Matches(text)).ToList();

        Assert.True(methods["Jobs/CancelJob"].GetProperty("changes").GetBoolean());
        Assert.True(calls.Count > 10);
        foreach (var call in calls)
        {
            var method = methods[call.Groups["method"].Value];
            var takes = method.GetProperty("takes").EnumerateArray().Select(name => name.GetString()!).ToHashSet();
            Assert.False(method.GetProperty("changes").GetBoolean());
            Assert.Subset(
                takes,
                call.Groups["query"]
                    .Value.Split(',')
                    .Select(part => Key().Match(part).Groups[1].Value)
                    .Where(key => key.Length > 0)
                    .ToHashSet()
            );
            Assert.True(!call.Value.Contains("STALE", StringComparison.Ordinal) || takes.Contains("mode.stale"), call.Value);
        }
    }

    /// <summary>Fetches the page and all files that it references, recursively.</summary>
    private async Task<Dictionary<string, string>> FilesAsync()
    {
        var files = new Dictionary<string, string>();
        var open = new Queue<string>([""]);
        while (open.TryDequeue(out var name))
        {
            if (!files.ContainsKey(name))
            {
                files[name] = await web.Port.GetStringAsync(name);
                FileReference().Matches(files[name]).Select(match => match.Groups[1].Value).ToList().ForEach(open.Enqueue);
            }
        }

        return files;
    }

    [GeneratedRegex("""(?:href="|src="|from '\./)([\w.]+\.\w+)""")]
    private static partial Regex FileReference();

    [GeneratedRegex("""(?:src|href)="(?:https?:)?//|url\(|@import""")]
    private static partial Regex ExternalReference();

    [GeneratedRegex(@"(?:get|stream|pages)\('(?<method>\w+/\w+)'(?:, (?:'\w+', )?(?:\{(?<query>[^}]*)\}|STALE))?")]
    private static partial Regex Calls();

    [GeneratedRegex(@"^\s*'?(\w[\w.]*)")]
    private static partial Regex Key();
}
