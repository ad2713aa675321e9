using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Specs;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Postgres;

public sealed class PasswordRollbackTests
{
    private const string InEnvironment = "environment: { POSTGRES_PASSWORD: '${var.DB#}' }";
    private const string InFile =
        "environment: { POSTGRES_PASSWORD_FILE: /run/pw }, files: [{ path: pw, mount: /run/pw, template: '{{ var[\"DB#\"] }}' }]";

    private readonly ShopCluster _cluster = new();

    public PasswordRollbackTests()
    {
        var secrets = "DB1 DB2 URL1 URL2 API1 API2 sealed.MODE1 sealed.MODE2"
            .Split(' ')
            .Select(key => new VarWrite
            {
                Scope = "component/shop",
                Key = key,
                Sealed = Make.Hash(1),
            });
        _cluster.Apply(Make.Envelope(envelope => envelope.SetVars = new SetVars { Writes = { secrets } }));
    }

    [Theory]
    [InlineData(InEnvironment)]
    [InlineData(InFile)]
    public void A_rollback_keeps_the_password_of_the_database_and_takes_other_secrets_back(string password)
    {
        _cluster.Deploy(File(password, database: 1, api: 1));
        _cluster.Deploy(File(password, database: 2, api: 1));
        _cluster.Deploy(File(password, database: 2, api: 2));

        Assert.Equal("API1 DB2 URL2", KeysAfterRollback(withData: false));
        Assert.Equal("API1 DB1 URL1", KeysAfterRollback(withData: true));
    }

    [Fact]
    public void A_sealed_setting_that_changed_with_the_password_is_taken_back()
    {
        const string settings = "environment: { POSTGRES_PASSWORD: '${var.DB#}', MODE: '${var.sealed.MODE#}' }";
        _cluster.Deploy(File(settings, database: 1, api: 1));
        _cluster.Deploy(File(settings, database: 2, api: 1));

        Assert.Equal("API1 DB2 URL2 sealed.MODE1", KeysAfterRollback(withData: false));
    }

    [Fact]
    public void The_change_of_the_password_itself_can_be_taken_back()
    {
        _cluster.Deploy(File(InEnvironment, database: 1, api: 1));
        _cluster.Deploy(File(InEnvironment, database: 2, api: 1));

        Assert.Equal("API1 DB1 URL1", KeysAfterRollback(withData: false));
    }

    [Fact]
    public void A_password_that_has_never_run_is_taken_back()
    {
        _cluster.Deploy(File(InEnvironment, database: 1, api: 1));
        _cluster.Apply(ComponentCommandBuilder.Put(_cluster.Read(File(InEnvironment, database: 2, api: 2, image: "other"))));

        Assert.Equal("API1 DB1 URL1", KeysAfterRollback(withData: false));
    }

    private static string File(string password, int database, int api, string image = "web") =>
        $$"""
            component: shop
            parts:
              db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data }, {{password}} }
              web: { image: {{image}}, environment: { URL: 'postgres://shop:${var.URL#}@db', KEY: '${var.API{{api}}}' } }
            """.Replace("#", $"{database}", StringComparison.Ordinal);

    private string KeysAfterRollback(bool withData)
    {
        var first = new Pryv.V1.FormerVersion
        {
            Component = "shop",
            Version = 1,
            WithData = withData,
        };
        var spec = SpecCompiler.Compile(_cluster.State, [], first)[0].WithAllParts();
        return string.Join(
            ' ',
            ClusterVariables.KeysOf(spec).Union(TemplateVariables.RequiredBy(spec)).Order(StringComparer.Ordinal)
        );
    }
}
