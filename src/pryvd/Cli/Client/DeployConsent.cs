using System.CommandLine;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Client;

/// <summary>The command-line flags that confirm risky changes in a compose deploy, one flag for each risk.</summary>
/// <param name="Yes">Skips the confirmation prompt, but confirms none of the risky changes.</param>
internal sealed record DeployConsent(
    bool Yes,
    bool WithoutData,
    bool Replace,
    bool UnsetSecrets,
    bool ShareSecrets,
    bool WithPersonalData,
    bool ClosePorts,
    bool PostgresMajor
)
{
    public static Option<bool> PostgresMajorOption() =>
        new("--postgres-major") { Description = "Continue even if PostgreSQL gets another major version, as the plan describes" };

    public sealed class Options
    {
        private readonly Option<bool> _yes = Flags.Yes();
        private readonly Option<bool> _withoutData = new("--without-data")
        {
            Description = "Continue even if a service would start without its existing data",
        };
        private readonly Option<bool> _replace = new("--replace")
        {
            Description = "Replace another project of the same name, and take over its data",
        };
        private readonly Option<bool> _unsetSecrets = new("--unset-secrets")
        {
            Description = "Continue even if the variable of a deployed secret is unset or empty",
        };
        private readonly Option<bool> _shareSecrets = new("--share-secrets")
        {
            Description = "Give a namespace passwords and keys that production also has",
        };
        private readonly Option<bool> _withPersonalData = new("--with-personal-data")
        {
            Description = "Send a namespace files that 'data pull' has fetched from elsewhere",
        };
        private readonly Option<bool> _closePorts = new("--close-ports")
        {
            Description = "Close the ports that the proxy serves, and those that the networks of the file do not open",
        };
        private readonly Option<bool> _postgresMajor = PostgresMajorOption();

        public IEnumerable<Option> All =>
            [_withoutData, _replace, _unsetSecrets, _shareSecrets, _withPersonalData, _closePorts, _postgresMajor, _yes];

        public DeployConsent Read(Call call) =>
            new(
                call.Value(_yes),
                call.Value(_withoutData),
                call.Value(_replace),
                call.Value(_unsetSecrets),
                call.Value(_shareSecrets),
                call.Value(_withPersonalData),
                call.Value(_closePorts),
                call.Value(_postgresMajor)
            );
    }
}
