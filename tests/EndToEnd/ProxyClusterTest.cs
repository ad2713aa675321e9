using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>The built-in proxy runs on three nodes in network namespaces, in front of a site.</summary>
public abstract class ProxyClusterTest(ITestOutputHelper output) : AlertClusterTest(output)
{
    protected const string Site = "site.example";

    private string _namespace = "";

    protected Task StartAsync(string site, params string[] variables)
    {
        var network = Own(new LabNetwork(3));
        return StartAsync(network, network.Habitats, site, variables);
    }

    protected async Task StartAsync(LabNetwork network, Habitat[] habitats, string site, params string[] variables)
    {
        _namespace = network.Namespace(0);
        await Nodes.FormAsync(habitats);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest($"CN={Site}", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow,
            DateTimeOffset.UtcNow.AddDays(90)
        );
        await File.WriteAllLinesAsync(
            Nodes[0].PathOf("https.pem"),
            [certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]
        );
        await RunAsync(["var", "set", .. PatientSettings, .. variables]);
        await RunAsync("var", "set", "--secret", $"https.pem=@{Nodes[0].PathOf("https.pem")}");
        var proxy = (await RunAsync("https", "export")).Split("\n---\n")[0];
        await StartComponentsAsync(proxy, $"component: certificates\n{Idle}\nports: {{ challenge: auto }}", site);
        await WaitAsync("the site answers", () =>
            Task.FromResult(Curl("-o", "/dev/null", "-w", "%{http_code}", $"https://{Site}/") == "200")
        );
    }

    protected string Curl(params string[] arguments) => Shell.TryRun("nsenter", CurlArguments(arguments)).Text.Trim();

    protected string[] CurlArguments(params string[] arguments) =>
        [$"--net={_namespace}", "curl", "-sk", "--noproxy", "*", "--connect-to", "::10.77.0.2:", .. arguments];
}
