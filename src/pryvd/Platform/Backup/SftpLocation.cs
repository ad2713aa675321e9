using System.Text.RegularExpressions;

namespace Pryvd.Backup;

/// <summary>The server of a repository such as <c>sftp:ana@host:backups</c> or <c>sftp://ana@host:23/backups</c>.</summary>
/// <param name="User">Empty for the default of ssh, and so is the port.</param>
internal sealed partial record SftpLocation(string User, string Host, string Port)
{
    /// <summary>The credential with the cluster's private ssh key, in Base64.</summary>
    public const string KeyVariable = "PRYVD_SSH_KEY";

    /// <summary>The credential with the server's line of a known_hosts file, under the name <see cref="Alias"/>.</summary>
    public const string HostKeyVariable = "PRYVD_SSH_HOST_KEY";

    public string Alias => $"{Host.ToLowerInvariant()}/{Port}";

    public string[] SshTarget => [.. Option("-l", User), .. Option("-p", Port), Host];

    /// <summary>Returns null for any other location.</summary>
    public static SftpLocation? Parse(string location) =>
        Address().Match(location) is { Success: true, Groups: var groups }
            ? new SftpLocation(groups["user"].Value, groups["host"].Value, groups["port"].Value)
            : null;

    /// <summary>Returns the options with which ssh uses no other host keys than those in the file.</summary>
    public string[] HostKeyOptions(string file) =>
        [
            $"-oHostKeyAlias={Alias}",
            $"-oUserKnownHostsFile={file}",
            "-oGlobalKnownHostsFile=/dev/null",
            "-oCheckHostIP=no",
            "-oUpdateHostKeys=no",
            "-oControlPath=none",
        ];

    public bool IsPinnedBy(string? hostKey) => hostKey?.StartsWith($"{Alias} ", StringComparison.Ordinal) == true;

    private static string[] Option(string name, string value) => value.Length > 0 ? [name, value] : [];

    [GeneratedRegex(
        @"^sftp:(?://(?:(?<user>\w[\w.@-]*)@)?(?:(?<host>\w[\w.-]*)|\[(?<host>[0-9A-Fa-f:]+)\])(?::(?<port>[0-9]+))?/"
            + @"|(?:(?<user>\w[\w.@-]*)@)?(?<host>\w[\w.-]*):)"
    )]
    private static partial Regex Address();
}
