using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>
/// Fixes the ownership of data copied from another node. Owners are numeric, and the component's user may have a different id on
/// this node, in which case the program could not open its data.
/// </summary>
internal static class ArrivedOwners
{
    /// <exception cref="IOException">This node does not have a user that the instance needs.</exception>
    public static void Require(Assignment held) => Programs(held).ToList().ForEach(part => UserAccount.Find(part.Spec.User!));

    /// <summary>Changes files owned by a part's user to that user's id on this node. Other files are left unchanged.</summary>
    /// <param name="home">A copy of the home that is not in use yet.</param>
    /// <exception cref="IOException">The user does not exist, or chown failed.</exception>
    public static void Settle(string home, Assignment held)
    {
        foreach (var part in Programs(held))
        {
            var (folder, account) = (home + AgentPaths.PlaceOf(part), UserAccount.Find(part.Spec.User!));

            // The folder's owner identifies the old id, because each start changes the folder's owner to the instance's user.
            if (FileFacts.OfPath(folder) is { Owner: not 0 } former && (former.Owner, former.Group) != (account.User, account.Group))
            {
                WholeFolder.Give(folder, former, account.User, account.Group);
            }
        }
    }

    private static IEnumerable<Assignment> Programs(Assignment held) => PartOrders.Of(held).Where(part => part.Spec is { KeepsData: true, Image: null, User: not null });
}
