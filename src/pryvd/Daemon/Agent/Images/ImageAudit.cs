using Microsoft.Extensions.Logging;
using Pryvd.Agent.Artifacts;
using Pryvd.Model;
using Pryvd.Model.Projects;
using Pryvd.Sessions;

namespace Pryvd.Agent.Images;

/// <summary>Reports the images in use that were stored without a check, such as directly through the API.</summary>
internal sealed class ImageAudit(ClusterSession session, ArtifactStore store)
{
    private readonly Dictionary<string, bool> _isComplete = new(StringComparer.Ordinal);

    public void Run()
    {
        var state = session.Store.Read().State;
        var users = (
            from component in state.Running.Components.Values
            where component is { Deleting: false, Spec.Kind: MemberKind.Main }
            from process in component.Spec.ProcessSpecs
            where process is { Image: not null, Artifact: not null }
            select (process.Artifact!.Sha256, Component: component.Name, Image: process.Image!.Name)
        ).ToList();
        _isComplete.Keys.Except(users.Select(user => user.Sha256)).ToList().ForEach(unused => _isComplete.Remove(unused));
        var warnings = users
            .Where(user => IsIncomplete(user.Sha256))
            .Select(user => new NodeWarning(NodeWarningKind.ImageIncomplete, user.Component) { Detail = user.Image })
            .ToList();
        session.Problems.RemoveWhere(warning => warning.Kind == NodeWarningKind.ImageIncomplete && !warnings.Contains(warning));
        warnings.ForEach(warning => session.Problems.Set($"image {warning.Detail} of {warning.Subject}", warning));
    }

    private bool IsIncomplete(string sha256)
    {
        try
        {
            if (!_isComplete.ContainsKey(sha256) && store.Find(sha256) is { } path)
            {
                _isComplete[sha256] = ImageCheck.IsComplete(path);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            session.Context.Logger.LogDebug("The image {Artifact} cannot be checked now: {Reason}", sha256, failure.Message);
        }

        return !_isComplete.GetValueOrDefault(sha256, true);
    }
}
