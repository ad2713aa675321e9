using Fluid.Values;
using Pryvd.Agent.Files;

namespace Pryvd.Tests.Agent.Files;

/// <summary>R6: any template either renders to text or fails with a line number and a cause.</summary>
public sealed class TemplateRendererTests
{
    [Theory]
    [InlineData("{{ name }}", "pryvd")]
    [InlineData("{% for i in (1..3) %}{{ i }}{% unless forloop.last %},{% endunless %}{% endfor %}", "1,2,3")]
    [InlineData("<a href=\"x\">", "<a href=\"x\">")]
    public async Task A_template_renders_to_text(string template, string text) => Assert.Equal(text, await Render(template));

    [Theory]
    [InlineData("a\nb {{ nmae }}", "line 2: there is no variable 'nmae'")]
    [InlineData("\n\n{{ name | upper }}", "line 3: there is no filter 'upper'")]
    [InlineData("a\n{% if %}", "line 2 of the template: Invalid 'if' tag")]
    [InlineData("{{ 1 | divided_by: 0 }}", "divided by 0")]
    [InlineData("{% include 'etc/passwd' %}", "cannot include")]
    [InlineData("{% render '/etc/passwd' %}", "cannot include")]
    [InlineData("{% for i in (1..100000) %}{% for j in (1..100000) %}{% endfor %}{% endfor %}", "steps")]
    [InlineData("{% for i in (1..10000000) %}x{% endfor %}", "100000 items")]
    [InlineData("{% for i in (1..100000) %}0123456789012345678901234567890123456789{% endfor %}", "output size of 1048576")]
    [InlineData(
        "{% assign s = '0123456789' %}{% for i in (1..60) %}{% assign s = s | append: s %}{% endfor %}{{ s | size }}",
        "output size of 1048576"
    )]
    public async Task An_invalid_template_fails_with_its_cause(string template, string cause)
    {
        var failure = await Assert.ThrowsAsync<ConfigurationException>(() => Render(template));
        Assert.Contains(cause, failure.Message, StringComparison.Ordinal);
    }

    // On a busy machine, the usual timeout can expire before a template reaches its limit of steps.
    private static Task<string> Render(string template) =>
        TemplateRenderer.RunAsync(
            template,
            [("name", StringValue.Create("pryvd"))],
            TimeSpan.FromMinutes(1),
            CancellationToken.None
        );
}
