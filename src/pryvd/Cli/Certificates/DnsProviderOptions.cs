using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Certificates;

/// <summary>The options of 'https enable' with which lego proves the host names through a DNS provider.</summary>
internal sealed partial class DnsProviderOptions
{
    public Option<string> Provider { get; } =
        new("--dns-provider")
        {
            Description = "Prove the host names through this DNS provider of lego, such as hetzner; 'lego dnshelp' lists them",
            HelpName = "NAME",
        };

    public Option<string> EnvironmentFile { get; } =
        new("--dns-env-file")
        {
            Description = "The provider's settings, as NAME=VALUE lines; they are stored as a secret",
            HelpName = "FILE",
        };

    /// <summary>Returns the variables to set, or none if the options are absent.</summary>
    public async Task<List<VarAssignment>> ReadAsync(Call call)
    {
        var (provider, file) = (call.Value(Provider), call.Value(EnvironmentFile));
        if (provider is null && file is null)
        {
            return [];
        }

        if (provider is null || file is null)
        {
            throw CliException.Usage($"{Provider.Name} and {EnvironmentFile.Name} can only be used together.");
        }

        if (!ProviderName().IsMatch(provider))
        {
            throw CliException.Usage($"{Provider.Name} needs a name that 'lego dnshelp' lists, such as hetzner or rfc2136.");
        }

        var text = await BoundedText.FromFile(file, BoundedText.MaxSecret, call.Stop);
        var lines = text.Split('\n', StringSplitOptions.TrimEntries);
        var settings = new List<string>();
        foreach (var (index, line) in lines.Index().Where(line => line.Item.Length > 0 && line.Item[0] != '#'))
        {
            var setting = Setting().Match(line);
            if (!setting.Success)
            {
                throw CliException.Usage(
                    $"Line {index + 1} of {file} is not NAME=VALUE. 'lego dnshelp -c {provider}' lists the names."
                );
            }

            settings.Add($"{setting.Groups["name"].Value}={setting.Groups["value"].Value}");
        }

        return
        [
            new VarAssignment { Key = "https.dns_provider", Json = JsonValue.Create(provider).ToJsonString() },
            new VarAssignment
            {
                Key = "https.dns_env",
                Json = JsonValue.Create(string.Join('\n', settings)).ToJsonString(),
                Secret = true,
            },
        ];
    }

    [GeneratedRegex(@"^[a-z0-9-]{1,40}\z")]
    private static partial Regex ProviderName();

    [GeneratedRegex("""^(export\s+)?(?<name>[A-Za-z_][A-Za-z0-9_]*)=("(?<value>.*)"|'(?<value>.*)'|(?<value>.*))\z""")]
    private static partial Regex Setting();
}
