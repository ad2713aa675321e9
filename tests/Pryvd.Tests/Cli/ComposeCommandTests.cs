using Pryvd.Cli;
using Pryvd.Cli.Parsing;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Cli;

public sealed class ComposeCommandTests
{
    [Theory]
    [InlineData("compose -f run run --rm -e A=b web ls -v", "compose -f run run --rm -e A=b web -- ls -v")]
    [InlineData("compose exec -Tu root db psql -u x", "compose exec -Tu root db -- psql -u x")]
    [InlineData("compose run web --help", "compose run web -- --help")]
    [InlineData("compose exec db -- ls", "compose exec db -- ls")]
    [InlineData("compose logs web -f", "compose logs web -f")]
    public void Everything_after_the_service_belongs_to_the_program(string typed, string meant) =>
        Assert.Equal(meant.Split(' '), Synonyms.Translate(typed.Split(' ')));

    [Theory]
    [InlineData("compose kill web", "'pryvd compose stop'")]
    [InlineData("compose up -t 5", "stop_grace_period")]
    [InlineData("compose run --service-ports web", "port-forward")]
    [InlineData("compose exec -d web ls -d", "as long as its session")]
    [InlineData("compose up --abort-on-container-exit", "'pryvd compose run --rm'")]
    [InlineData("--profile tools up -d", "'pryvd compose'")]
    public async Task An_unsupported_command_or_option_is_refused_with_advice(string line, string advice)
    {
        var run = await CliRun.RunAsync(null, line.Split(' '));

        Assert.Equal(ExitCode.WrongUsage, run.ExitCode);
        Assert.Contains(advice, run.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("volume: [/data]", "'volumes'")]
    [InlineData("volumes: [{ type: volume, sorce: a, target: /a }]", "'source'")]
    [InlineData("volumes: { a: /a }", "must be a list")]
    [InlineData("volumes: ['${PHOTOS:?}:/photos']", "PHOTOS has no value")]
    [InlineData("environment: A=b", "single value")]
    [InlineData("env_file: missing.env", "missing.env cannot be read")]
    [InlineData("extends: base", "was not found")]
    public void A_mistake_that_would_drop_a_setting_stops_a_deploy_but_not_a_conversion(string setting, string reason)
    {
        var text = $"services: {{ web: {{ image: web, {setting} }} }}";
        var environment = ComposeEnvironment.FromTexts("shop", new Dictionary<string, string>());

        Assert.Null(ComposeProject.Import("compose.yaml", text, environment).Fault);
        Assert.Contains(
            reason,
            $"{ComposeProject.Import("compose.yaml", text, environment with { IsApplied = true }).Fault}",
            StringComparison.Ordinal
        );
    }
}
