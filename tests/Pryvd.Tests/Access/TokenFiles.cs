using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Hosting;
using Pryvd.Tests.Api;
using Pryvd.Tests.Identity;
using Pryvd.Web;

namespace Pryvd.Tests.Access;

/// <summary>A certificate and two tokens for remote HTTP access.</summary>
internal sealed class TokenFiles : IDisposable
{
    public const string Reader = "0123456789abcdef0123456789abcdef";
    public const string Operator = "fedcba9876543210fedcba9876543210";

    private readonly TemporaryFolder _folder = new();

    public TokenFiles()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=n1.example", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
        Write("c.pem", certificate.ExportCertificatePem() + "\n" + key.ExportPkcs8PrivateKeyPem());
        Write("tokens", $"reader read {Reader}\nperson operate {Operator}\n");
    }

    public static HttpClient ClientOf(TestNode node) =>
        new(
            new HttpClientHandler
            {
                ServerCertificateCustomValidationCallback = (_, presented, _, _) => presented!.Subject == "CN=n1.example",
            }
        )
        {
            BaseAddress = new Uri($"https://{node.Http}/"),
        };

    public RemoteAccess Callers() =>
        RemoteAccess.Create(
            OptionsValidator.Validate(new Dictionary<string, Setting>(), [], "n1").Options! with
            {
                HttpCertificate = _folder.In("c.pem"),
                HttpTokenFile = _folder.In("tokens"),
            },
            new RecordedLog().Log
        )!;

    public void Dispose() => _folder.Dispose();

    private void Write(string name, string text)
    {
        File.WriteAllText(_folder.In(name), text);
        File.SetUnixFileMode(_folder.In(name), UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }
}
