using Pryvd.Backup;

namespace Pryvd.Cli.Contexts;

/// <summary>Lets the restic of this machine open a backup folder on the nodes, with SFTP over the user's ssh.</summary>
internal static class RepositoryOverSsh
{
    /// <summary>The folders in which distributions install sftp-server.</summary>
    private const string ServerFolders = "/usr/lib/openssh:/usr/libexec/openssh:/usr/lib/ssh:/usr/libexec/ssh";

    private const string AgentVariable = "SSH_AUTH_SOCK";

    /// <param name="location">A folder that all nodes mount, or NODE:FOLDER.</param>
    /// <param name="via">The ssh address of any node.</param>
    /// <param name="viaName">The name of that node.</param>
    public static Repository Open(
        string location,
        IReadOnlyDictionary<string, string> environment,
        ContextAddress via,
        string viaName,
        Terminal terminal
    )
    {
        var folder = location.StartsWith('/') ? location : BackupLocations.FolderOn(location, viaName);
        var server = folder is null
            ? $"pryvd stream --socket {via.Socket} {BackupLocations.NodeOf(location)} {BackupLocations.StoreStream} {Random.Shared.Next()}"
            : $"env PATH={ServerFolders} sftp-server";

        // Restic splits its option at commas and knows no escapes, so the command must not contain commas or quotes.
        var command = $"id -u | grep -qx 0 && exec {server} || exec sudo -n {server}";
        var ssh = SshProcess.Describe(via, terminal, ["-T", "-o", "ClearAllForwardings=yes"], command);
        var words = ssh.Command.Select(word => $"'{word}'");
        var variables = new Dictionary<string, string>(environment, StringComparer.Ordinal)
        {
            [Repository.LocationVariable] = $"sftp:{viaName}:{folder ?? BackupLocations.InsideStore}",
        };
        if (terminal.Environment(AgentVariable) is { } agent)
        {
            variables[AgentVariable] = agent;
        }

        return new Repository(location, variables, ["-o", $"sftp.command={string.Join(' ', words)}"]);
    }
}
