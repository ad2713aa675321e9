using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>The user accounts of the machine on which the import runs.</summary>
internal sealed class Accounts(ComposeEnvironment environment)
{
    public const string Root = "root";

    private readonly IReadOnlyList<Account> _users =
    [
        .. Lines(environment, "/etc/passwd")
            .Where(fields => fields.Length > 6)
            .Select(fields => new Account(fields[0], fields[2], fields[3], fields[5], fields[6]))
            .DistinctBy(user => user.Name),
    ];

    /// <summary>Looks up a user account. Returns null if the user is unknown.</summary>
    /// <param name="user">A user name or uid.</param>
    public Account? Find(string user) =>
        _users.FirstOrDefault(known => known.Name == user) ?? _users.FirstOrDefault(known => known.Uid == user);

    /// <summary>Returns the user whose home directory contains the path.</summary>
    public Account? OwnerOf(string path) =>
        _users
            .Where(user => user.Home.Length > 1 && path.StartsWith(user.Home.TrimEnd('/') + "/", StringComparison.Ordinal))
            .MaxBy(user => user.Home.Length);

    /// <summary>Returns the name of the user's primary group.</summary>
    public string GroupOf(Account user) =>
        Lines(environment, "/etc/group").FirstOrDefault(fields => fields.Length > 2 && fields[2] == user.Gid)?[0] ?? user.Gid;

    private static IEnumerable<string[]> Lines(ComposeEnvironment environment, string file) =>
        (environment.File(file) ?? "").Split('\n').Select(line => line.TrimEnd('\r').Split(':'));
}

/// <summary>An entry of /etc/passwd.</summary>
internal sealed record Account(string Name, string Uid, string Gid, string Home, string Shell);
