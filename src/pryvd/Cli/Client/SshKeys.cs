using System.Security.Cryptography;
using System.Text;
using Pryvd.Backup;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Client;

/// <summary>Creates the ssh key with which the nodes reach a server, and reads the host key that they will expect.</summary>
/// <param name="comment">The comment of a new key.</param>
internal sealed class SshKeys(Call call, string comment)
{
    private const int MaxKeyBytes = 16 << 10;

    /// <summary>The user's own private key, which replaces the stored one.</summary>
    public string? KeyFile { get; init; }

    /// <param name="storedKey">The private key so far in Base64, or empty.</param>
    /// <param name="hostKey">The line of known_hosts so far, or empty.</param>
    /// <param name="fingerprint">The fingerprint that the server must show, or null to keep the stored key or trust the first.</param>
    public async Task<SftpKeys> PrepareAsync(SftpLocation server, string storedKey, string hostKey, string? fingerprint)
    {
        var folder = Directory.CreateTempSubdirectory();
        try
        {
            var keyFile = Path.Combine(folder.FullName, "key");
            await WriteKeyAsync(keyFile, storedKey);
            var (publicKey, _) = await RunAsync("ssh-keygen", ["-y", "-P", "", "-f", keyFile]);
            if (publicKey.Length == 0)
            {
                throw CliException.Usage("The ssh key must be a private key without a passphrase.");
            }

            if (!server.IsPinnedBy(hostKey) || fingerprint is not null)
            {
                hostKey = await ReadHostKeyAsync(server, fingerprint, Path.Combine(folder.FullName, "known_hosts"));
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

    private async Task WriteKeyAsync(string path, string stored)
    {
        if (KeyFile is null && stored.Length == 0)
        {
            await RunAsync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", comment, "-f", path]);
            return;
        }

        var key = KeyFile is not null
            ? Encoding.UTF8.GetBytes($"{(await BoundedText.FromFile(KeyFile, MaxKeyBytes, call.Stop)).TrimEnd()}\n")
            : Convert.FromBase64String(stored);
        await using var file = new FileStream(
            path,
            PrivateFile.WriteOptions(FileMode.CreateNew, UnixFileMode.UserRead | UnixFileMode.UserWrite)
        );
        await file.WriteAsync(key, call.Stop);
    }

    /// <summary>Uses ssh instead of ssh-keyscan, which ignores the user's host aliases and jump hosts.</summary>
    private async Task<string> ReadHostKeyAsync(SftpLocation server, string? expected, string file)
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
            "ssh",
            ["-oStrictHostKeyChecking=accept-new", "-oHashKnownHosts=no", .. server.HostKeyOptions(file), .. connect]
        );
        if (!File.Exists(file))
        {
            throw CliException.Failed($"{server.Host} cannot be reached: {Visible.Sanitize(errors)}", "nothing was changed");
        }

        var hostKey = (await File.ReadAllTextAsync(file, call.Stop)).Trim();
        var shown = $"{server.Host} has the {hostKey.Split(' ')[1]} host key {FingerprintOf(hostKey)}";
        if (expected is not null)
        {
            return expected == FingerprintOf(hostKey)
                ? hostKey
                : throw CliException.Failed($"{shown}, not {Visible.Sanitize(expected)}.", "nothing was changed");
        }

        (_, errors) = await RunAsync("ssh", ["-oStrictHostKeyChecking=yes", .. connect]);
        return errors.Contains("IDENTIFICATION HAS CHANGED", StringComparison.Ordinal)
            ? throw CliException.Failed(
                $"{shown}, but your known_hosts file has another.",
                "if this key is right, pass it with --ssh-host-key"
            )
            : hostKey;
    }

    private static string FingerprintOf(string hostKey) =>
        $"SHA256:{Convert.ToBase64String(SHA256.HashData(Convert.FromBase64String(hostKey.Split(' ')[2]))).TrimEnd('=')}";

    private async Task<(string Output, string Errors)> RunAsync(string program, string[] arguments)
    {
        var result = await SshProcess.RunAsync(new ChildProcess([program, .. arguments]), call.Stop);
        return (result.Output, result.Errors);
    }
}
