using Pryvd.Certificates;
using Pryvd.Cli.Certificates;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

/// <summary>The program of the component 'certificates'. Exported component files call it, so it must stay compatible.</summary>
internal static class RenewCertificatesVerb
{
    public const string Name = "renew-certificates";

    public static Verb Create(GlobalOptions globals) =>
        new Verb(Name, "Request the certificates that are missing or due (used by the component certificates)", $"pryvd {Name}")
        {
            Hidden = true,
        }.WithAction(globals, call => Task.Run(() => Run(call), call.Stop));

    private static void Run(Call call)
    {
        var files = new CertificateFiles(Folder(call, "PRYVD_FILES"));
        var tools = new CertificateTools(call, files, Folder(call, "LEGO_PATH"));
        var statuses = CertificateCheck.Run(files.ReadMain(), files.ReadNamespaces(), tools, call.Terminal.Clock.GetUtcNow());
        foreach (var name in statuses)
        {
            var expiry = name.ExpiresMs == 0 ? "no certificate" : $"a certificate until {Times.Rfc3339(name.ExpiresMs)}";
            var note = name.State == CertificateStatus.Ok ? "" : $": {HttpsStatus.Note(name)}";
            call.Terminal.Out.WriteLine($"{name.Host} has {expiry}{note}");
        }

        if (statuses.Find(name => name.State is CertificateStatus.Refused or CertificateStatus.Failed) is { } failed)
        {
            throw CliException.Failed($"The request for {failed.Host} failed: {failed.Detail}", "see 'pryvd https status'");
        }
    }

    private static string Folder(Call call, string variable) =>
        call.Terminal.Environment(variable)
        ?? throw CliException.Usage($"{variable} is not set. Start the check with 'pryvd trigger certificates'.");
}
