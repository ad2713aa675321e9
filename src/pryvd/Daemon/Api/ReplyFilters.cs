using Google.Protobuf.Collections;
using Pryv.V1;
using Pryvd.Operations;

namespace Pryvd.Api;

/// <summary>Removes from replies what belongs to other namespaces or projects.</summary>
internal static class ReplyFilters
{
    public static void Keep<T>(this RepeatedField<T> items, Func<T, bool> isVisible)
    {
        var visible = items.Where(isVisible).ToList();
        items.Clear();
        items.Add(visible);
    }

    public static void Namespaces(Visibility sees, ListNamespacesReply reply)
    {
        reply.Namespaces.Keep(item => sees.Reaches(item.Name));
        foreach (var space in reply.Namespaces)
        {
            space.Components.Keep(sees.CoversComponent);
            space.DeletedComponents.Keep(sees.CoversComponent);
        }
    }

    public static void Restarts(Visibility sees, GetRestartsReply reply)
    {
        KeepInstances(sees, reply.Instances);
        KeepInstances(sees, reply.Standbys);
        KeepInstances(sees, reply.BackupMs);
        KeepInstances(sees, reply.BackupIntervals);
        KeepInstances(sees, reply.MirrorSizes);
    }

    public static void Resolved(Visibility sees, ResolveVarsReply reply)
    {
        reply.Vars.Keep(item => sees.Scope(item.Var.Scope));
        foreach (var item in reply.Vars)
        {
            item.Hidden.Keep(hidden => sees.Scope(hidden.Scope));
        }
    }

    public static void Metrics(Visibility sees, GetFiguresReply reply) => reply.Figures.Keep(item => sees.Subject(item.Subject));

    public static void Routes(Visibility sees, ListRoutesReply reply) => reply.Routes.Keep(route => sees.Host(route.Host));

    /// <summary>The error of a whole request may name the other host names in it.</summary>
    public static void Certificates(Visibility sees, GetHttpsStatusReply reply)
    {
        reply.Certificates.Keep(name => sees.Host(name.Host));
        foreach (
            var name in reply.Certificates.Where(name =>
                !sees.Cluster && name.Detail.Length > 0 && name.State == Model.CertificateStatus.Failed
            )
        )
        {
            name.Detail = "an administrator of the cluster can see the reason";
        }
    }

    public static void Traffic(Visibility sees, GetTrafficReply reply)
    {
        reply.Traffic.Keep(item => item.Instance.Length > 0 ? sees.Component(item.Instance) : sees.Host(item.Host));
        foreach (var item in reply.Traffic.Where(item => !sees.Cluster && !sees.Component(item.Proxy)))
        {
            item.Proxy = "";
        }
    }

    public static void Copies(Visibility sees, ListCopiesReply reply)
    {
        reply.Copies.Keep(copy => sees.Component(copy.Instance));
        KeepInstances(sees, reply.ReplacedMs);
        reply.Backups?.Scheduled.Keep(range => sees.Component(JobComponents.OfBackup(range)));
        reply.Backups?.Unscheduled.Keep(range => sees.Component(JobComponents.OfBackup(range)));
    }

    /// <summary>All namespaces share the nodes, but the texts about a node may name any instance.</summary>
    public static void Nodes(Visibility sees, ListNodesReply reply)
    {
        if (sees.Cluster)
        {
            return;
        }

        reply.Machines.Clear();
        reply.MoreMachines = 0;
        foreach (var node in reply.Nodes)
        {
            node.TroubleText = node.Trouble;
        }
    }

    public static void Node(Visibility sees, GetNodeReply reply)
    {
        if (!sees.Cluster)
        {
            reply.History.Clear();
            reply.LastCopiesWarning = "";
            reply.Node.TroubleText = reply.Node.Trouble;
        }
    }

    private static void KeepInstances<T>(Visibility sees, MapField<string, T> items)
    {
        foreach (var hidden in items.Keys.Where(instance => !sees.Component(instance)).ToList())
        {
            items.Remove(hidden);
        }
    }
}
