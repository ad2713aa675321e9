using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>What a compose file learns from the namespace to which it is applied.</summary>
public sealed class NamespaceVariableTests
{
    [Theory]
    [InlineData("shop.example.com: web", "", "https://shop.example.com shop.example.com")]
    [InlineData("shop.example.com/api: web", "pr-17.example.com", "https://shop.pr-17.example.com shop.pr-17.example.com")]
    [InlineData("www.a.org: { redirect: a.org }, '*.a.org': web, a.org: web", "", "https://a.org a.org")]
    [InlineData("", "pr-17.example.com", "none none")]
    public void A_file_reads_the_address_of_its_site(string routes, string domain, string expected)
    {
        var project = Import($"x-pryvd: {{ routes: {{ {routes} }} }}", "${PRYVD_URL:-none} ${PRYVD_HOST:-none}", domain: domain);

        Assert.Contains(expected, Revealed(project), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("${MAIL}", "", "${var.MAIL}")]
    [InlineData("${MAIL:-default}", "", "${var.MAIL}")]
    [InlineData("smtp://${MAIL}/", "MAIL=shared", "smtp://${var.MAIL}/")]
    public void A_variable_of_the_namespace_takes_precedence_over_the_env_file(string value, string env, string expected)
    {
        var project = Import("", value, env);

        Assert.Contains(expected, Revealed(project), StringComparison.Ordinal);
        Assert.Empty(project.Unset);
    }

    private static string Revealed(ImportedProject project) =>
        project.Secrets.Aggregate(project.Yaml, (text, secret) =>
            text.Replace($"${{var.{secret.Key}}}", secret.Value, StringComparison.Ordinal)
        );

    private static ImportedProject Import(string head, string value, string env = "", string domain = "") =>
        ComposeProject.Import(
            "compose.yaml",
            $"{head}\nservices: {{ web: {{ image: web, expose: [80], environment: {{ VALUE: '{value}' }} }} }}",
            ComposeEnvironment.FromTexts("shop", new Dictionary<string, string> { [".env"] = env }) with
            {
                IsApplied = true,
                Namespace = "staging",
                Domain = domain,
                NamespaceVariables = ["MAIL"],
            }
        );
}
