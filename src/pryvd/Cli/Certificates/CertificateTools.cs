using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Certificates;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Verbs;
using Pryvd.Hosting;
using Pryvd.Model.Networking;

namespace Pryvd.Cli.Certificates;

/// <summary>Carries out a certificate check with curl, lego and the node's daemon. Each method blocks until it is done.</summary>
internal sealed class CertificateTools(Call call, CertificateFiles files, string legoFolder) : ICertificateTools
{
    /// <summary>
    /// Other servers answer these requests too, but only the proxy answers 204. Like an authority, the check follows redirects
    /// and accepts any certificate. A proxy that an operator has derived from an earlier built-in one has only <c>/running</c>.
    /// </summary>
    public bool IsRouted(string host, int retries) =>
        !LacksRecord(host)
        && StatusOf($"http://{host}/.well-known/acme-challenge/pryvd", retries) switch
        {
            "204" => true,
            "000" => false,
            _ => StatusOf($"http://{host}/running", retries: 0) == "204",
        };

    public DateTimeOffset? FindRenewalTime(IssuedCertificate certificate)
    {
        if (CertificateFiles.FindRenewalId(certificate) is not { } id || Fetch(files.Server)?["renewalInfo"] is not { } address)
        {
            return null;
        }

        var window = Fetch($"{address}/{id}")?["suggestedWindow"] as JsonObject;
        return DateTimeOffset.TryParse($"{window?["start"]}", CultureInfo.InvariantCulture, out var start) ? start : null;
    }

    public OrderResult Order(IReadOnlyList<string> names, Challenge challenge)
    {
        var result = Run(["sh", "-eu", files.OrderScript, challenge == Challenge.Http ? "http" : "dns", .. names]);
        call.Terminal.Error.WriteLine(result.Errors);
        var certificate = CertificateFiles.Parse(result.Output);
        return new OrderResult(result.ExitCode == 0 && certificate != IssuedCertificate.None ? certificate : null, result.Errors);
    }

    public void ForgetAccount() =>
        Array.ForEach(Directory.GetFiles(legoFolder, "account.json", SearchOption.AllDirectories), File.Delete);

    /// <summary>Skips a value that is unchanged, because each change is an event.</summary>
    public void SetVariable(string key, string value)
    {
        if ((FrontDoorState.VariableAsync(call, key).GetAwaiter().GetResult() ?? "") != value)
        {
            Set(key, value, isSecret: false);
        }
    }

    public void SetCertificate(string key, IssuedCertificate certificate) => Set(key, certificate.Pem, isSecret: true);

    private void Set(string key, string value, bool isSecret)
    {
        var assignment = new VarAssignment
        {
            Key = key,
            Json = JsonValue.Create(value).ToJsonString(),
            Secret = isSecret,
        };
        VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { assignment } }).GetAwaiter().GetResult();
    }

    /// <summary>A private authority may serve names that exist only in a hosts file or in the resolver.</summary>
    private bool LacksRecord(string host)
    {
        var zone = FrontDoorState.VariableAsync(call, PublicZone.Key).GetAwaiter().GetResult() ?? "";
        var isPublic = zone.Length > 0 || files.Server.Contains(".letsencrypt.org/", StringComparison.Ordinal);
        return isPublic && AuthoritativeDns.LookUpAsync(host, zone, call.Stop).GetAwaiter().GetResult() is { HasAddress: false };
    }

    private string StatusOf(string url, int retries) =>
        Run("curl", "-skLm5", "--retry", $"{retries}", "--retry-connrefused", "-o/dev/null", "-w%{http_code}", url).Output;

    private JsonObject? Fetch(string url)
    {
        try
        {
            return JsonNode.Parse(Run("curl", "-fsm10", "--url", url).Output) as JsonObject;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private ProcessResult Run(params string[] command) => new ChildProcess(command).RunAsync(call.Stop).GetAwaiter().GetResult();
}
