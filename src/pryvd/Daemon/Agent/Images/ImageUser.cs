using System.Formats.Tar;
using System.Globalization;
using Pryvd.Guard.Containers;

namespace Pryvd.Agent.Images;

/// <summary>
/// Resolves the user name of an image to numeric user and group ids. The ids are needed to set the owner of the container's
/// folders on the host.
/// </summary>
internal static class ImageUser
{
    private const int NameField = 0;
    private const int IdField = 2;
    private const int GroupField = 3;

    /// <summary>Returns the user id and group id.</summary>
    /// <param name="image">The image id.</param>
    /// <param name="user">USER or USER:GROUP, by name or number; empty for root.</param>
    /// <exception cref="Guard.GuardException">The engine rejected the request, or the image has no such user.</exception>
    public static (uint User, uint Group) Find(Engine engine, string image, string user)
    {
        var (name, group) = user.Split(':') is [var first, var second] ? (first, second) : (user, "");
        if (name.Length == 0)
        {
            return (0, 0);
        }

        if (Number(name) is { } userId && (group.Length == 0 || Number(group) is not null))
        {
            return (userId, Number(group) ?? 0);
        }

        var container = engine.Post("/containers/create", ContainerRequests.Empty(image)).GetProperty("Id").GetString();
        try
        {
            var account = Lines(engine, container!, "/etc/passwd")
                .FirstOrDefault(line => line[NameField] == name || line[IdField] == name);
            var groupLine =
                group.Length == 0
                    ? null
                    : Lines(engine, container!, "/etc/group").FirstOrDefault(line => line[NameField] == group);
            return (account is null ? null : Number(account[IdField])) is { } number
                ? (number, Number(group) ?? Number(groupLine?[IdField] ?? account!.ElementAtOrDefault(GroupField) ?? "") ?? 0)
                : throw new EngineException(
                    $"The image has no user '{name}'. Specify a user from the image's /etc/passwd, or a numeric id."
                );
        }
        finally
        {
            engine.Delete($"/containers/{container}?force=1&v=1");
        }
    }

    private static uint? Number(string text) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static List<string[]> Lines(Engine engine, string container, string path)
    {
        using var answer = engine.Send("GET", $"/containers/{container}/archive?path={path}");
        answer.EnsureSuccess();
        using var archive = new TarReader(answer.Body);
        using var text = new StreamReader(archive.GetNextEntry()?.DataStream ?? Stream.Null);
        return [.. text.ReadToEnd().Split('\n').Select(line => line.Split(':')).Where(line => line.Length >= GroupField)];
    }
}
