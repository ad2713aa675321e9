using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Namespaces;
using Pryvd.Operations;

namespace Pryvd.Api;

/// <summary>The rights of credentials, for each method of the public API. A method without a rule is refused to all of them.</summary>
internal static class AccessRules
{
    private const string PublicApi = "/pryv.v1.";

    private static readonly AccessRule NoCredential = new(null, NeedsCluster: true);
    private static readonly AccessRule View = new(AccessRole.View, NeedsCluster: false);
    private static readonly AccessRule Deploy = new(AccessRole.Deploy, NeedsCluster: false);
    private static readonly AccessRule Admin = new(AccessRole.Admin, NeedsCluster: false);
    private static readonly AccessRule ClusterView = new(AccessRole.View, NeedsCluster: true);
    private static readonly AccessRule ClusterAdmin = new(AccessRole.Admin, NeedsCluster: true);

    public static IReadOnlyDictionary<string, AccessRule> All { get; } =
        new Dictionary<string, AccessRule>(StringComparer.Ordinal)
        {
            // These act on a node that has no working cluster, where a credential cannot be verified.
            ["Cluster/Init"] = NoCredential,
            ["Cluster/Join"] = NoCredential,
            ["Cluster/Leave"] = NoCredential,
            ["Raft/Recover"] = NoCredential,
            ["ClusterRestores/RestoreCluster"] = NoCredential,

            // These services filter with Visibility themselves, before they limit the length of a list.
            ["Cluster/GetStatus"] = View,
            ["Components/ListComponents"] = View,
            ["Events/ListEvents"] = View,
            ["Users/ListUsers"] = View.On<ListUsersRequest>((may, r) => may.ReadOrAll(r.Component).ReadOrAll(r.Instance)),
            ["Vars/ListVars"] = View.On<ListVarsRequest>((may, r) => CheckVarList(may, r.Scope, r.Reveal)),

            // These services also check the specs with DeployLimits, once they have parsed the files.
            ["Components/PlanComponents"] = Deploy.On<PlanComponentsRequest>((may, r) => CheckApply(may, r.Namespace, r.Former)),
            ["Components/ApplyComponents"] = Deploy.On<ApplyComponentsRequest>(
                (may, r) => CheckApply(may, r.Namespace, r.Former)
            ),
            ["DataCopies/PlanClone"] = Deploy.On<CreateCloneRequest>(CheckClone),
            ["DataCopies/CreateClone"] = Deploy.On<CreateCloneRequest>(CheckClone),

            ["Cluster/NewRequestId"] = View,
            ["Components/GetComponent"] = View.On<GetComponentRequest>((may, r) => may.Read(r.Name)),
            ["Components/ResolveTarget"] = View.On<ResolveTargetRequest>((may, r) => may.Read(r.Name)),
            ["Components/GetReplicas"] = View.On<GetComponentRequest>((may, r) => may.Read(r.Name)),
            ["Components/GetComponentHistory"] = View.On<GetComponentHistoryRequest>((may, r) => may.Read(r.Name)),
            ["Components/GetRestarts"] = View.Trim<GetRestartsReply>(ReplyFilters.Restarts),
            ["Components/ExplainInstance"] = View.On<ExplainInstanceRequest>((may, r) => may.Read(r.Instance)),
            ["Components/ReadParts"] = View.On<ReadPartsRequest>((may, r) => may.Read(r.Component)),
            ["Components/WatchInstances"] = View.On<WatchInstancesRequest>((may, r) => may.ReadOrAll(r.Component))
                .Where<InstanceChange>((sees, r) => r.Instance is null || sees.Component(r.Instance.Id)),
            ["Components/WatchComponents"] = View.On<WatchComponentsRequest>((may, r) => may.Each(r.Names, may.Read))
                .Where<ComponentNews>((sees, r) => r.Component is null || sees.Component(r.Component.Name)),
            ["Components/CompareSecrets"] = Deploy.On<CompareSecretsRequest>((may, r) => may.Operate(r.Component)),
            ["Components/ChangeComponent"] = Deploy.On<ChangeComponentRequest>((may, r) => may.Operate(r.Target)),
            ["Components/ScaleComponent"] = Deploy.On<ScaleComponentRequest>((may, r) => may.Operate(r.Name)),
            ["Components/DeleteComponent"] = Deploy.On<DeleteComponentRequest>((may, r) => may.Operate(r.Name)),
            ["Components/RenderInstance"] = Deploy.On<RenderInstanceRequest>((may, r) => may.Operate(r.Instance)),
            ["Components/RestartPart"] = Deploy.On<RestartPartRequest>((may, r) => may.Operate(r.Part)),
            ["Components/DecideData"] = Admin.On<DecideDataRequest>(
                (may, r) =>
                    may.Operate(r.Instance)
                        .Require(!r.HasAdopt, "adopting a folder of a node needs the role admin for the cluster")
            ),
            ["Components/PlanInstanceMoves"] = ClusterView,

            // Content has no owner: its SHA-256 is the right to use it. ArtifactService guards images.
            ["Artifacts/FindArtifact"] = Deploy,
            ["Artifacts/PutArtifact"] = Deploy,
            ["Artifacts/FindImage"] = Deploy,
            ["Artifacts/PutImage"] = Deploy,
            ["Artifacts/TakeImage"] = Deploy,

            ["Logs/ReadLogs"] = Deploy.On<ReadLogsRequest>((may, r) => may.Operate(r.Instance)),
            ["Logs/FindLogs"] = Deploy.On<FindLogsRequest>(
                (may, r) =>
                    may.Operate(r.Subject)
                        .Require(r.Category.Length == 0, "the logs of daemons need the role admin for the cluster")
            ),
            ["Programs/RunProgram"] = Deploy.On<ProgramInput>((may, r) => may.Operate(r.Order?.Instance ?? "")),
            ["Ports/ForwardPort"] = Deploy.On<PortData>((may, r) => may.Operate(r.Target?.Instance ?? "")),

            ["Vars/GetVar"] = View.On<GetVarRequest>((may, r) => may.Variables(r.Scope, operate: r.Reveal)),
            ["Vars/GetVarHistory"] = View.On<GetVarHistoryRequest>((may, r) => may.Variables(r.Scope, operate: false)),
            ["Vars/ResolveVars"] = View.On<ResolveVarsRequest>(
                    (may, r) =>
                        may.Read(r.Component).Require(!r.Reveal, "reveal secrets with 'pryvd var list --scope SCOPE --reveal'")
                )
                .Trim<ResolveVarsReply>(ReplyFilters.Resolved),
            ["Vars/WatchVars"] = View.On<WatchVarsRequest>((may, r) => CheckVarList(may, r.Scope, reveal: false))
                .Where<VarChange>((sees, r) => r.Var is null || sees.Scope(r.Var.Scope)),
            ["Vars/SetVars"] = Deploy.On<SetVarsRequest>(
                (may, r) =>
                    may.Each(r.Vars.Select(item => item.Scope.Length > 0 ? item.Scope : r.Scope).Distinct(), scope =>
                        may.Variables(scope, operate: true)
                    )
            ),
            ["Vars/DeleteVar"] = Deploy.On<DeleteVarRequest>((may, r) => may.Variables(r.Scope, operate: true)),
            ["Vars/RollbackVar"] = Deploy.On<RollbackVarRequest>((may, r) => may.Variables(r.Scope, operate: true)),

            ["Events/WatchEvents"] = View.Where<Pryv.V1.Event>((sees, r) => sees.Event(r.Subject, r.Index)),
            ["Figures/GetFigures"] = View.Trim<GetFiguresReply>(ReplyFilters.Metrics),
            ["Routes/ListRoutes"] = View.Trim<ListRoutesReply>(ReplyFilters.Routes),
            ["Routes/WatchRoutes"] = View.Trim<ListRoutesReply>(ReplyFilters.Routes),
            ["Routes/GetHttpsStatus"] = View.Trim<GetHttpsStatusReply>(ReplyFilters.Certificates),
            ["Routes/GetPublicAddresses"] = ClusterView,
            ["Routes/GetTraffic"] = View.Trim<GetTrafficReply>(ReplyFilters.Traffic),

            ["Jobs/ListJobs"] = View.Trim<ListJobsReply>((sees, r) => r.Jobs.Keep(job => sees.Job(job.Id))),
            ["Jobs/GetJob"] = View.On<GetJobRequest>((may, r) => may.Job(r.Id, operate: false)),
            ["Jobs/WatchJob"] = View.On<WatchJobRequest>((may, r) => may.Job(r.Id, operate: false))
                .Where<JobNews>((sees, r) => r.Output is null || sees.Output),
            ["Jobs/CancelJob"] = Deploy.On<CancelJobRequest>((may, r) => may.Job(r.Id, operate: true)),
            ["Jobs/ApproveJob"] = Admin.On<ApproveJobRequest>((may, r) => may.Job(r.Id, operate: true)),
            ["Jobs/MoveInstance"] = Admin.On<MoveInstanceRequest>((may, r) => may.Operate(r.Instance)),
            ["Jobs/SwitchOver"] = Admin.On<SwitchOverRequest>((may, r) => may.Operate(r.Instance)),
            ["Jobs/StartDrill"] = Admin.On<StartDrillRequest>((may, r) => may.Operate(r.Name)),
            ["Jobs/RollNodes"] = ClusterAdmin,
            ["Jobs/PlanRebalance"] = ClusterView,
            ["Jobs/StartRebalance"] = ClusterAdmin,
            ["Jobs/PlanKeyRotation"] = ClusterAdmin,
            ["Jobs/RotateKeys"] = ClusterAdmin,

            ["DataCopies/ListCopies"] = View.On<ListCopiesRequest>((may, r) => may.ReadOrAll(r.Component))
                .Trim<ListCopiesReply>(ReplyFilters.Copies),
            ["DataCopies/PlanRestore"] = Deploy.On<RestoreDataRequest>(CheckRestore),
            ["DataCopies/Restore"] = Deploy.On<RestoreDataRequest>(CheckRestore),
            ["DataCopies/RestoreCopy"] = Deploy.On<RestoreCopyRequest>((may, r) => may.Copy(r.Id)),
            ["DataCopies/DeleteCopy"] = Admin.On<DeleteCopyRequest>((may, r) => may.Copy(r.Id)),
            ["DataCopies/CompareFiles"] = Deploy.On<CompareFilesRequest>((may, r) => may.Operate(r.Component)),
            ["DataCopies/FindLostFiles"] = Deploy.On<LostFilesRequest>((may, r) => may.Operate(r.Instance)),
            ["DataCopies/TakeFiles"] = Deploy.On<TakeFilesRequest>((may, r) => may.Operate(r.Instance)),
            ["DataCopies/PlanNamespaceCopy"] = ClusterAdmin,
            ["DataCopies/CreateNamespaceCopy"] = ClusterAdmin,
            ["Backups/ListBackups"] = View.Trim<ListBackupsReply>(
                (sees, r) => r.Backups.Keep(backup => sees.Backup(backup.Subject, backup.Cluster))
            ),
            ["Backups/CreateBackup"] = Deploy.On<CreateBackupRequest>(CheckBackup),
            ["Backups/RestoreBackup"] = Deploy.On<RestoreBackupRequest>(CheckRestore),
            ["Backups/DeleteBackups"] = Admin.On<DeleteBackupsRequest>((may, r) => may.Each(r.Ids, may.Backup)),
            ["Backups/TakeBackup"] = ClusterAdmin,
            ["Backups/FindPlace"] = ClusterAdmin,

            ["Users/GetUser"] = View.On<GetUserRequest>((may, r) => may.Read(r.Component)),
            ["Users/WatchUsers"] = View.On<WatchUsersRequest>((may, r) => may.Read(r.Component)),
            ["Users/AddUsers"] = Deploy.On<AddUsersRequest>(
                (may, r) => may.Operate(r.Component).Each(r.Users, user => may.ReadOrAll(user.Instance))
            ),
            ["Users/RemoveUsers"] = Deploy.On<RemoveUsersRequest>((may, r) => may.Operate(r.Component)),
            ["Users/MoveUser"] = Deploy.On<MoveUserRequest>(
                (may, r) => may.Operate(r.Component).ReadOrAll(r.To).Residency(r.MayLeave)
            ),
            ["Users/ReplicateUser"] = Deploy.On<ReplicateUserRequest>((may, r) => may.Operate(r.To).ReadOrAll(r.Component)),
            ["Users/EraseUser"] = Admin.On<EraseUserRequest>((may, r) => may.Operate(r.Component)),
            ["Users/PlanUserMoves"] = ClusterView,

            ["Namespaces/ListNamespaces"] = View.Trim<ListNamespacesReply>(ReplyFilters.Namespaces),
            ["Namespaces/PutNamespace"] = Admin.On<PutNamespaceRequest>(
                (may, r) =>
                    CheckNamespace(may, r.Name)
                        .Require(!r.Unconfined, "--unconfined needs the role admin for the cluster")
                        .Require(
                            r.Domain.Length == 0 || r.Domain.Split('.')[0] == r.Name,
                            "the domain must start with the namespace's name"
                        )
            ),
            ["Namespaces/DeleteNamespace"] = Admin.On<DeleteNamespaceRequest>((may, r) => CheckNamespace(may, r.Name)),

            ["Grants/CreateGrant"] = Admin.On<CreateGrantRequest>(
                (may, r) => may.Require(may.Visibility.Covers(r.Namespace), "it cannot grant access outside of that")
            ),
            ["Grants/ListGrants"] = Admin.Trim<ListGrantsReply>(
                (sees, r) => r.Grants.Keep(grant => sees.Covers(grant.Namespace))
            ),
            // The command itself treats the credentials of other namespaces as not found.
            ["Grants/RevokeGrant"] = Admin,

            ["Nodes/ListNodes"] = View.Trim<ListNodesReply>(ReplyFilters.Nodes),
            ["Nodes/GetNode"] = View.Trim<GetNodeReply>(ReplyFilters.Node),
            ["Nodes/WatchNodes"] = ClusterView,
            ["Nodes/CommissionNode"] = ClusterAdmin,
            ["Nodes/DecommissionNode"] = ClusterAdmin,
            ["Nodes/TagNode"] = ClusterAdmin,
            ["Nodes/OperateNode"] = ClusterAdmin,
            ["Nodes/TestPrograms"] = ClusterAdmin,
            ["Networks/GetNetwork"] = ClusterView,
            ["Networks/TestNetwork"] = ClusterAdmin,
            ["Networks/SetNetwork"] = ClusterAdmin,
            ["Raft/ListPeers"] = ClusterView,
            ["Raft/GetDigest"] = ClusterView,
            ["Raft/Transfer"] = ClusterAdmin,
            ["Raft/RemoveMember"] = ClusterAdmin,
            ["Receivers/ListReceivers"] = ClusterView,
            ["Receivers/TestReceiver"] = ClusterAdmin,
            ["Receivers/SetSilence"] = ClusterAdmin,
            ["Receivers/AcknowledgeAlerts"] = ClusterAdmin,
            ["ClusterRestores/GetRestore"] = ClusterView,
            ["ClusterRestores/FinishRestore"] = ClusterAdmin,
            ["Audit/SearchAudit"] = ClusterAdmin,
            ["Snapshots/SaveSnapshot"] = ClusterAdmin,
            ["Tokens/CreateToken"] = ClusterAdmin,
            ["Tokens/ListTokens"] = ClusterAdmin,
            ["Tokens/RevokeToken"] = ClusterAdmin,
        };

    /// <param name="method">The full name of the gRPC method.</param>
    public static AccessRule For(string method) =>
        method.StartsWith(PublicApi, StringComparison.Ordinal)
            ? All.GetValueOrDefault(method[PublicApi.Length..], NoCredential)
            : NoCredential;

    /// <summary>The administrator of a single namespace must not lift its limits.</summary>
    private static Permit CheckNamespace(Permit may, string name) =>
        may.Namespace(name)
            .Require(
                may.Grant?.Namespace is [.., '*'],
                "this needs the role admin for the cluster, or for a pattern such as pr-*"
            );

    private static void CheckApply(Permit may, string space, FormerVersion? previous)
    {
        may.Namespace(space);
        if (previous is not null)
        {
            may.Read(NamespaceName.Qualify(space, previous.Component));
        }
    }

    private static void CheckVarList(Permit may, string scope, bool reveal)
    {
        if (scope.Length > 0 || (reveal && may.Grant is { IsRestricted: true }))
        {
            may.Variables(scope, operate: reveal);
        }
    }

    private static void CheckClone(Permit may, CreateCloneRequest request)
    {
        may.Operate(request.Component).Each(request.Sources, source => may.Source(source.Id, source.NodeId));
        if (request.Name.Length > 0)
        {
            may.NewClone(request.Name, request.Component);
        }
    }

    private static void CheckBackup(Permit may, CreateBackupRequest request)
    {
        may.Require(
            !request.Subjects.Contains(BackupJob.Cluster),
            "a backup of the cluster needs the role admin for the cluster"
        );
        may.Each(request.Subjects, may.Operate);
        may.Require(request.Subjects.Count + request.Users.Count > 0, "specify a component");
        if (request.Users.Count > 0)
        {
            may.Operate(request.Component);
        }
    }

    private static void CheckRestore(Permit may, RestoreBackupRequest request)
    {
        may.Operate(request.User.Length > 0 ? request.Component : request.Instance).Residency(request.MayLeave);
        if (request.Copy != DataSource.PreUpdateId)
        {
            may.Backup(request.Copy);
        }
    }

    private static void CheckRestore(Permit may, RestoreDataRequest request)
    {
        may.Require(!request.Lost, "specify a component instead of --lost").Residency(request.MayLeave);
        may.Each(request.Sources, source => may.Operate(source.Instance).Source(source.Id, source.NodeId));
        if (request.Target.Length > 0 || request.Sources.Count == 0)
        {
            may.Operate(request.Target);
        }
    }
}
