using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Projects;
using Pryvd.Specs.Compose;

namespace Pryvd.Alerts;

/// <summary>Words the alerts about compose projects in their terms. Codes and subjects stay as they are.</summary>
internal static class ProjectAlerts
{
    public static Notice Translate(ClusterState state, Notice notice)
    {
        var wording = new ProjectWording(component => NameOf(state, component));
        if (!wording.Mentions($"{notice.Name} {notice.Text}"))
        {
            return notice;
        }

        return notice with
        {
            Text = wording.Translate(notice.Text),
            Effect = wording.Translate(notice.Effect),
            Command = wording.TranslateCommand(notice.Command),
        };
    }

    private static string? NameOf(ClusterState state, string name)
    {
        if (state.Running.Components.GetValueOrDefault(name) is not { } component)
        {
            return null;
        }

        var project = component.Spec.ProjectName;
        var isCompose = state.Vars.Find(new VarName(VarScope.ForComponent(project), ProjectRecord.Key)) is not null;
        return isCompose && state.Running.Components.GetValueOrDefault(project) is { Spec.Count: 1 }
            ? new Member(component.Spec, component).DisplayName
            : null;
    }
}
