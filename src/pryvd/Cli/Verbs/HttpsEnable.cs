using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Certificates;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Verbs;

internal static class HttpsEnable
{
    private const int MaxCaBytes = 32 << 10;

    private static readonly string[] ExampleDomains = ["example.com", "example.net", "example.org"];

    public static Verb Create(GlobalOptions globals)
    {
        var email = new Argument<string>("EMAIL") { Description = "Contact address for the certificate authority" };
        var server = new Option<string>("--server")
        {
            Description = "The ACME directory of a certificate authority other than Let's Encrypt",
            HelpName = "URL",
        };
        var serverCa = new Option<string>("--server-ca")
        {
            Description = "The CA certificate with which to verify a private --server",
            HelpName = "FILE",
        };
        var replace = new Option<bool>("--replace")
        {
            Description = "Replace components named proxy and certificates that differ from the built-in ones",
        };
        var proxyPorts = ProxyPortsOption.Create();
        var dns = new DnsProviderOptions();
        var yes = Flags.Yes();
        return new Verb(
            "enable",
            "Serve the host names of all routes over HTTPS on every node, with certificates that renew automatically",
            "pryvd https enable you@your-domain.org",
            "pryvd https enable you@your-domain.org --dns-provider hetzner --dns-env-file hetzner.env",
            "pryvd https enable ops@example.com --server https://ca.example/acme/directory --server-ca ca.pem"
        )
        {
            email,
            server,
            serverCa,
            dns.Provider,
            dns.EnvironmentFile,
            proxyPorts,
            replace,
            yes,
        }.WithAction(globals, async call =>
        {
            var settings = await SettingsAsync(call, call.Value(email), call.Value(server), call.Value(serverCa));
            settings.AddRange(await dns.ReadAsync(call));
            var ports = call.Value(proxyPorts) ?? await FrontDoorState.PortsAsync(call) ?? ProxyPorts.Default;
            Option<string>[] repeated = [server, serverCa, dns.Provider, dns.EnvironmentFile];
            await FreeProxyPorts.RequireAsync(call, ports, CommandLine(call, call.Value(email), repeated));
            if (ports.Http != ProxyPorts.Default.Http)
            {
                settings.Add(await TrustOwnMachineAsync(call));
            }

            var file = new ComponentFile { Name = FrontDoorFile.Name, Yaml = FrontDoorFile.Read(ports) };
            var request = new PlanComponentsRequest { Files = { file } };
            var plan = await call.Read(options => call.Daemon.Components.PlanComponentsAsync(request, options));
            if (!call.Value(replace))
            {
                await RequireUnmodifiedAsync(call, plan);
            }

            await RequireProgramsAsync(call);
            await Question.Confirm(
                call,
                call.Value(yes),
                $"Every node will run nginx on the ports {ports.Http} and {ports.Https}. nginx, lego and curl are installed where they are missing.\n"
                    + $"You accept the terms of service of {call.Value(server) ?? "the certificate authority, by default Let's Encrypt"}."
            );
            await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { settings } });
            await ApplyAsync(call, file, plan, ports);
        });
    }

    private static async Task<List<VarAssignment>> SettingsAsync(Call call, string email, string? server, string? caFile)
    {
        if (email.Split('@') is not [{ Length: > 0 }, { Length: > 0 }] || email.Any(c => char.IsWhiteSpace(c) || c == '/'))
        {
            throw CliException.Usage($"'{Visible.Sanitize(email)}' is not a valid email address.");
        }

        if (
            server is null
            && ExampleDomains.Contains(email.Split('@')[1], StringComparer.OrdinalIgnoreCase)
            && await FrontDoorState.VariableAsync(call, "https.server") is null
        )
        {
            throw CliException.Usage(
                $"Let's Encrypt refuses {Visible.Sanitize(email)}, which is only an example. Give your own address."
            );
        }

        List<VarAssignment> settings = [Assignment("https.email", email)];
        if (server is not null)
        {
            if (!Uri.TryCreate(server, UriKind.Absolute, out var url) || url.Scheme != Uri.UriSchemeHttps)
            {
                throw CliException.Usage($"'{Visible.Sanitize(server)}' is not a valid URL that begins with https://.");
            }

            settings.Add(Assignment("https.server", server));
        }

        if (caFile is not null)
        {
            var pem = await BoundedText.FromFile(caFile, MaxCaBytes, call.Stop);
            if (
                !pem.Contains("BEGIN CERTIFICATE", StringComparison.Ordinal)
                || pem.Contains("PRIVATE KEY", StringComparison.Ordinal)
            )
            {
                throw CliException.Usage($"{caFile} must contain a certificate in PEM format, and no key.");
            }

            settings.Add(Assignment("https.server_ca", pem));
        }

        return settings;
    }

    private static string CommandLine(Call call, string email, IEnumerable<Option<string>> options)
    {
        var given = options
            .Where(option => call.Value(option) is not null)
            .Select(option => $" {option.Name} {call.Value(option)}");
        return Visible.Sanitize($"pryvd https enable {email}{string.Concat(given)}");
    }

    /// <summary>The web server in front of the proxy names each visitor and the scheme in its headers.</summary>
    private static async Task<VarAssignment> TrustOwnMachineAsync(Call call)
    {
        const string key = "https.behind";
        var trusted = (await FrontDoorState.VariableAsync(call, key) ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return Assignment(key, string.Join(' ', trusted.Union(["127.0.0.1", "::1"])));
    }

    private static async Task RequireProgramsAsync(Call call)
    {
        // An operator who has supplied a certificate may not want any to be requested.
        var variables = await Pages.All(call, new ListVarsRequest { Scope = ScopeText.Default, Prefix = "https.pem" });
        Prerequisite[] forCertificates =
            variables.Vars.Count == 0 ? [Prerequisite.Lego, Prerequisite.Curl, Prerequisite.OpenSsl] : [];
        await FrontDoorState.RequireProgramsAsync(call, [Prerequisite.Nginx, .. forCertificates]);
    }

    private static async Task RequireUnmodifiedAsync(Call call, PlanComponentsReply plan)
    {
        var changed = plan.Components.Where(diff => diff.Change == "changed").Select(diff => diff.Name).ToList();
        if (changed.Count == 0)
        {
            return;
        }

        var recorded = await FrontDoorState.VariableAsync(call, FrontDoorFile.FingerprintKey);
        if (plan.Components.Any(diff => diff.Change == "new") || recorded != await FrontDoorState.FingerprintAsync(call))
        {
            throw new CliException(
                ExitCode.Conflict,
                $"The component {Lines.Names(changed)} in the cluster differs from the built-in version.",
                $"'{Suggestion.Export.For(string.Join(' ', changed))}' saves that version, and --replace replaces it"
            );
        }
    }

    private static async Task ApplyAsync(Call call, ComponentFile file, PlanComponentsReply plan, ProxyPorts ports)
    {
        var request = new ApplyComponentsRequest { Files = { file }, SeenVersions = { plan.Versions } };
        var reply = await call.Write(request, options => call.Daemon.Components.ApplyComponentsAsync(request, options));
        var record = Assignment(FrontDoorFile.FingerprintKey, await FrontDoorState.FingerprintAsync(call));
        await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { record } });
        await new HealthyWait(call).Run(new Dictionary<string, long> { [FrontDoorFile.Proxy] = reply.Versions[0] });
        call.Output.Print(
            ApplyFlow.ToJson(reply, isHealthy: true),
            ports.Http == ProxyPorts.Default.Http
                ? "HTTPS is enabled. The host name of a route gets its certificate as soon as its DNS record points to a node."
                : $"The proxy runs. Let the web server pass requests to http://127.0.0.1:{ports.Http}, with the headers Host, "
                    + "X-Forwarded-For and X-Forwarded-Proto.",
            "'pryvd https status' shows each name."
        );
    }

    private static VarAssignment Assignment(string key, string value) =>
        new() { Key = key, Json = JsonValue.Create(value).ToJsonString() };
}
