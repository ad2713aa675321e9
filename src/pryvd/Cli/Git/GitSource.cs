using System.Text.RegularExpressions;
using Pryvd.Backup;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Git;

/// <summary>The branch that a project follows.</summary>
/// <param name="Folder">The folder of the compose file within the repository.</param>
/// <param name="HostKey">The ssh server's line of a known_hosts file, or empty for HTTPS.</param>
internal sealed partial record GitSource(string Repository, string Branch, string Folder, string HostKey)
{
    /// <summary>The ssh server, or null for HTTPS.</summary>
    public SftpLocation? Server =>
        SshAddress().Match(Repository) is { Success: true, Groups: var groups }
            ? new SftpLocation(groups["user"].Value, groups["host"].Value, groups["port"].Value)
            : null;

    /// <summary>No accepted text can be an option of git or ssh, or a placeholder in a component file.</summary>
    /// <exception cref="CliException">A value is not accepted.</exception>
    public void Validate()
    {
        if (Server is null && !HttpsAddress().IsMatch(Repository))
        {
            // The address is not repeated, because it may contain a password.
            throw CliException.Usage(
                "The repository's address is not supported.",
                "use USER@HOST:PATH or ssh://USER@HOST:PORT/PATH, or https://HOST/PATH for a public repository"
            );
        }

        if (!RelativePath().IsMatch(Branch) || Branch.Contains("..", StringComparison.Ordinal))
        {
            throw CliException.Usage($"'{Visible.Sanitize(Branch)}' is not a supported name of a branch.");
        }

        if (!RelativePath().IsMatch(Folder) || Folder.Split('/').Contains(".."))
        {
            throw CliException.Usage($"'{Visible.Sanitize(Folder)}' is not a folder within the repository.");
        }
    }

    [GeneratedRegex(
        @"^(?:ssh://(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*)(?::(?<port>[0-9]{1,5}))?/|(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*):)"
            + @"[\w/~.][\w/~.+-]*\z"
    )]
    private static partial Regex SshAddress();

    [GeneratedRegex(@"^https://\w[\w.-]*(?::[0-9]{1,5})?/[\w/~.+%-]+\z")]
    private static partial Regex HttpsAddress();

    [GeneratedRegex(@"^[\w.][\w./+-]{0,200}\z")]
    private static partial Regex RelativePath();
}
