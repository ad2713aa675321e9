using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>
/// Fixes the ownership of data copied from another node. Owners are numeric, and the component's user may have a different id on
/// this node, in which case the program could not open its data.
/// </summary>
internal static class OwnershipMapper
{
    /// <summary>Checks that the instance's Unix users exist on this node.</summary>
    /// <exception cref="IOException">A user is missing.</exception>
    public static void RequireUsers(Assignment assignment) =>
        PartsWithUser(assignment).ToList().ForEach(part => UserAccount.Find(part.Spec.User!));

    /// <summary>Changes files owned by a part's user to that user's id on this node. Other files are left unchanged.</summary>
    /// <param name="home">A copy of the home that is not in use yet.</param>
    /// <exception cref="IOException">The user does not exist, or chown failed.</exception>
    public static void Remap(string home, Assignment assignment)
    {
        foreach (var part in PartsWithUser(assignment))
        {
            var (folder, account) = (home + AgentPaths.SubfolderOf(part), UserAccount.Find(part.Spec.User!));

            // The folder's owner reveals the user's id on the previous node, because each start sets the owner to the instance's
            // Unix user.
            if (
                FileStat.FromPath(folder) is { Owner: not 0 } previous
                && (previous.Owner, previous.Group) != (account.User, account.Group)
            )
            {
                DirectoryTree.ChownRecursive(folder, previous, account.User, account.Group);
            }
        }
    }

    private static IEnumerable<Assignment> PartsWithUser(Assignment assignment) =>
        PartAssignments.For(assignment).Where(part => part.Spec is { KeepsData: true, Image: null, User: not null });
}
