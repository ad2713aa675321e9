using System.Globalization;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Views;

/// <summary>
/// A promotion gives files the ids that their user has on this node, and leaves no undo record. A view repeats that for the old
/// states, so that all its files agree.
/// </summary>
/// <param name="Folder">Empty, or begins with a slash.</param>
internal sealed record OwnerChange(uint User, uint Group, uint NewUser, uint NewGroup, string Folder)
{
    public const string FileName = "owners";

    public static List<OwnerChange> ReadAll(string work) =>
        [
            .. from line in File.Exists($"{work}/{FileName}") ? File.ReadAllLines($"{work}/{FileName}") : []
            let fields = line.Split(' ', 5)
            where fields.Length == 5
            let ids = Array.ConvertAll(fields[..4], id => uint.Parse(id, CultureInfo.InvariantCulture))
            select new OwnerChange(ids[0], ids[1], ids[2], ids[3], fields[4]),
        ];

    public void AppendTo(string file) => File.AppendAllLines(file, [$"{User} {Group} {NewUser} {NewGroup} {Folder}"]);

    public void ApplyTo(ref FileStatus status, string path)
    {
        if ($"{path}/".StartsWith($"{Folder}/", StringComparison.Ordinal))
        {
            status.User = status.User == User ? NewUser : status.User;
            status.Group = status.Group == Group ? NewGroup : status.Group;
        }
    }
}
