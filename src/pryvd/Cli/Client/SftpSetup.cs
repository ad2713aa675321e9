using System.CommandLine;
using System.Security.Cryptography;
using System.Text;
using Pryvd.Backup;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>Creates the ssh key with which the nodes reach an SFTP repository, and reads the host key that they will expect.</summary>
internal sealed class SftpSetup
{
    private const int MaxKeyBytes = 16 << 10;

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

        var folder = Directory.CreateTempSubdirectory();
        try
        {
            var keyFile = Path.Combine(folder.FullName, "key");
            await WriteKeyAsync(
                call,
                keyFile,
                settings.GetValueOrDefault(BackupSettings.EnvironmentPrefix + SftpLocation.KeyVariable)
            );
            var (publicKey, _) = await RunAsync(call, "ssh-keygen", ["-y", "-P", "", "-f", keyFile]);
            if (publicKey.Length == 0)
            {
                throw CliException.Usage("The ssh key must be a private key without a passphrase.");
            }

            var hostKey = settings.GetValueOrDefault(BackupSettings.EnvironmentPrefix + SftpLocation.HostKeyVariable, "");
            if (!server.IsPinnedBy(hostKey) || call.Value(Fingerprint) is not null)
            {
                hostKey = await ReadHostKeyAsync(call, server, Path.Combine(folder.FullName, "known_hosts"));
            }

            var key = Convert.ToBase64String(await File.ReadAllBytesAsync(keyFile, call.Stop));
            return new SftpKeys(key, publicKey, hostKey, FingerprintOf(hostKey));
        }
        finally
        {
            Array.ForEach(folder.GetFiles(), file => file.Delete());
            Directory.Delete(folder.FullName);
        }
    }

    private async Task WriteKeyAsync(Call call, string path, string? stored)
    {
        if (call.Value(KeyFile) is null && stored is null)
        {
            await RunAsync(call, "ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "pryvd-backups", "-f", path]);
            return;
        }

        var key = call.Value(KeyFile) is { } own
            ? Encoding.UTF8.GetBytes($"{(await BoundedText.FromFile(own, MaxKeyBytes, call.Stop)).TrimEnd()}\n")
            : Convert.FromBase64String(stored!);
        await using var file = new FileStream(
            path,
            PrivateFile.WriteOptions(FileMode.CreateNew, UnixFileMode.UserRead | UnixFileMode.UserWrite)
        );
        await file.WriteAsync(key, call.Stop);
    }

    /// <summary>Uses ssh instead of ssh-keyscan, which ignores the user's host aliases and jump hosts.</summary>
    private async Task<string> ReadHostKeyAsync(Call call, SftpLocation server, string file)
    {
        string[] connect =
        [
            "-oBatchMode=yes",
            "-oPreferredAuthentications=none",
            "-oConnectTimeout=20",
            "-s",
            .. server.SshTarget,
            "sftp",
        ];
        var (_, errors) = await RunAsync(
            call,
            "ssh",
            ["-oStrictHostKeyChecking=accept-new", "-oHashKnownHosts=no", .. server.HostKeyOptions(file), .. connect]
        );
        if (!File.Exists(file))
        {
            throw CliException.Failed($"{server.Host} cannot be reached: {Visible.Sanitize(errors)}", "nothing was changed");
        }

        var hostKey = (await File.ReadAllTextAsync(file, call.Stop)).Trim();
        var shown = $"{server.Host} has the {hostKey.Split(' ')[1]} host key {FingerprintOf(hostKey)}";
        if (call.Value(Fingerprint) is { } expected)
        {
            return expected == FingerprintOf(hostKey)
                ? hostKey
                : throw CliException.Failed($"{shown}, not {Visible.Sanitize(expected)}.", "nothing was changed");
        }

        (_, errors) = await RunAsync(call, "ssh", ["-oStrictHostKeyChecking=yes", .. connect]);
        return errors.Contains("IDENTIFICATION HAS CHANGED", StringComparison.Ordinal)
            ? throw CliException.Failed(
                $"{shown}, but your known_hosts file has another.",
                "if this key is right, pass it with --ssh-host-key"
            )
            : hostKey;
    }

    private static string FingerprintOf(string hostKey) =>
        $"SHA256:{Convert.ToBase64String(SHA256.HashData(Convert.FromBase64String(hostKey.Split(' ')[2]))).TrimEnd('=')}";

    private static async Task<(string Output, string Errors)> RunAsync(Call call, string program, string[] arguments)
    {
        var result = await SshProcess.RunAsync(new ChildProcess([program, .. arguments]), call.Stop);
        return (result.Output, result.Errors);
    }
}

/// <param name="Key">The value of <see cref="SftpLocation.KeyVariable"/>.</param>
/// <param name="HostKey">The value of <see cref="SftpLocation.HostKeyVariable"/>.</param>
internal sealed record SftpKeys(string Key, string PublicKey, string HostKey, string Fingerprint)
{
    public string Instruction =>
        $"The nodes log in with this key, which must be in .ssh/authorized_keys on the server:\n  {PublicKey}";
}
