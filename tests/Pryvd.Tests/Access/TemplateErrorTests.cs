using Fluid.Values;
using Pryvd.Agent.Files;

namespace Pryvd.Tests.Access;

/// <summary>
/// A template error appears in the instance's status, which any caller may read, so it must never contain a variable's value.
/// </summary>
public sealed class TemplateErrorTests
{
    private const string Secret = "s3cr3t-Zq81";

    private static readonly string[] Filters =
    [
        "abs",
        "append",
        "at_least",
        "at_most",
        "base64_decode",
        "base64_encode",
        "base64_url_safe_decode",
        "capitalize",
        "ceil",
        "compact",
        "concat",
        "date",
        "default",
        "divided_by",
        "downcase",
        "escape",
        "escape_once",
        "first",
        "floor",
        "format_date",
        "format_number",
        "format_string",
        "handleize",
        "hex",
        "join",
        "json",
        "last",
        "lstrip",
        "map",
        "md5",
        "minus",
        "modulo",
        "newline_to_br",
        "plus",
        "prepend",
        "raw",
        "remove",
        "remove_first",
        "replace",
        "replace_first",
        "reverse",
        "round",
        "rstrip",
        "sha1",
        "sha256",
        "size",
        "slice",
        "sort",
        "sort_natural",
        "split",
        "strip",
        "strip_html",
        "strip_newlines",
        "sum",
        "time_zone",
        "times",
        "truncate",
        "truncatewords",
        "uniq",
        "upcase",
        "url_decode",
        "url_encode",
        "where",
    ];

    [Theory]
    [InlineData("{{ secret | FILTER }}")]
    [InlineData("{{ secret | FILTER: secret }}")]
    [InlineData("{{ secret | FILTER: secret, secret }}")]
    [InlineData("{{ 'now' | FILTER: secret }}")]
    [InlineData("{{ 12 | FILTER: secret, secret }}")]
    [InlineData("{{ secret[secret] }}FILTER")]
    [InlineData("{{ instance[secret] }}FILTER")]
    [InlineData("{% for i in (1..secret) %}{% endfor %}FILTER")]
    [InlineData("{% include secret %}FILTER")]
    public async Task A_template_error_contains_no_variable_value(string template)
    {
        foreach (var filter in Filters)
        {
            try
            {
                await TemplateRenderer.RunAsync(
                    template.Replace("FILTER", filter, StringComparison.Ordinal),
                    [("secret", StringValue.Create(Secret)), ("instance", StringValue.Create("x"))],
                    CancellationToken.None
                );
            }
            catch (ConfigurationException failure)
            {
                Assert.DoesNotContain(Secret, failure.Message, StringComparison.OrdinalIgnoreCase);
            }
        }
    }
}
