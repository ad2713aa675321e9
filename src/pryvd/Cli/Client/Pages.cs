using Pryv.V1;

namespace Pryvd.Cli.Client;

/// <summary>Reads all pages of a paged list.</summary>
internal static class Pages
{
    // No real list has this many pages. The limit protects against a daemon that repeats a page forever.
    private const int MaxPages = 10_000;

    private const int MaxVarsInPage = 10_000;

    public static async Task<ListVarsReply> All(Call call, ListVarsRequest request)
    {
        // The daemon skips all earlier variables for each page. Secrets are opened in smaller steps.
        request.PageSize = request.Reveal ? request.PageSize : MaxVarsInPage;
        var all = new ListVarsReply();
        await Walk("variables", async token =>
        {
            request.PageToken = token;
            var page = await call.Read(options => call.Daemon.Vars.ListVarsAsync(request, options));
            all.Vars.AddRange(page.Vars);
            all.Info = page.Info;
            return page.NextPageToken;
        });
        return all;
    }

    public static async Task<ListComponentsReply> All(Call call, ListComponentsRequest request)
    {
        var all = new ListComponentsReply();
        await Walk("components", async token =>
        {
            request.PageToken = token;
            var page = await call.Read(options => call.Daemon.Components.ListComponentsAsync(request, options));
            all.Components.AddRange(page.Components);
            all.Deleted.AddRange(page.Deleted);
            all.Info = page.Info;
            return page.NextPageToken;
        });
        return all;
    }

    /// <param name="what">The name of the list, for the error message.</param>
    /// <param name="fetchPage">Fetches the page for a token (empty for the first page) and returns the next token, which is empty
    /// after the last page.</param>
    private static async Task Walk(string what, Func<string, Task<string>> fetchPage)
    {
        var token = "";
        for (var page = 0; page < MaxPages; page++)
        {
            token = await fetchPage(token);
            if (token == "")
            {
                return;
            }
        }

        throw CliException.Failed($"The daemon sent more than {MaxPages} pages of {what}; this is a bug in the daemon.");
    }
}
