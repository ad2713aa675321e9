using System.CommandLine;
using Pryvd.Backup;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>The options for the ssh keys of an SFTP repository.</summary>
internal sealed class SftpSetup
{
    public Option<string> KeyFile { get; } =
        new("--ssh-key")
        {
            Description = "For sftp: a private key without a passphrase, which all nodes get [default: a new key]",
            HelpName = "FILE",
        };

    public Option<string> Fingerprint { get; } =
        new("--ssh-host-key")
        {
            Description =
                "For sftp: the server's fingerprint, as in SHA256:... [default: the key that it shows at the first setup]",
            HelpName = "FINGERPRINT",
        };

    /// <param name="isNamed">Whether the command names the location. A change of the schedule leaves the access as it is.</param>
    /// <returns>Null if the command needs no keys.</returns>
    public async Task<SftpKeys?> PrepareAsync(
        Call call,
        string location,
        bool isNamed,
        IReadOnlyDictionary<string, string> settings
    )
    {
        var hasOptions = call.Value(KeyFile) is not null || call.Value(Fingerprint) is not null;
        if (SftpLocation.Parse(location) is not { } server)
        {
            return hasOptions
                ? throw CliException.Usage("--ssh-key and --ssh-host-key need a location such as sftp:USER@HOST:FOLDER.")
                : null;
        }

        if (!isNamed && !hasOptions)
        {
            return null;
        }

        return await new SshKeys(call, "pryvd-backups") { KeyFile = call.Value(KeyFile) }.PrepareAsync(
            server,
            settings.GetValueOrDefault(BackupSettings.EnvironmentPrefix + SftpLocation.KeyVariable, ""),
            settings.GetValueOrDefault(BackupSettings.EnvironmentPrefix + SftpLocation.HostKeyVariable, ""),
            call.Value(Fingerprint)
        );
    }
}

/// <param name="Key">The value of <see cref="SftpLocation.KeyVariable"/>.</param>
/// <param name="HostKey">The value of <see cref="SftpLocation.HostKeyVariable"/>.</param>
internal sealed record SftpKeys(string Key, string PublicKey, string HostKey, string Fingerprint)
{
    public string Instruction =>
        $"The nodes log in with this key, which must be in .ssh/authorized_keys on the server:\n  {PublicKey}";
}
