using Pryvd.Model.Projects;

namespace Pryvd.Tests.Specs;

public sealed class ProjectWordingTests
{
    private static readonly ProjectWording Shop = ProjectWording.Create("shop", ["web", "db"]);

    [Theory]
    [InlineData("shop/0 runs on n2.", "shop runs on n2.")]
    [InlineData("shop/0/web: exited", "shop/web: exited")]
    [InlineData("the backup of shop.db/0 and shop.web/1", "the backup of shop/db and shop/web")]
    [InlineData("shop.db/0.1 replaces shop.db/0.", "shop/db (replica 2) replaces shop/db (replica 1).")]
    [InlineData("Version 2 of shop.db failed", "Version 2 of shop/db failed")]
    [InlineData("An instance waits for the instance's machine", "A project waits for the project's machine")]
    [InlineData("1 component applied; all instances are healthy.", "1 project applied; all services are healthy.")]
    [InlineData("    parts.web.command: the instance -> shop.db", "    services.web.command: the instance -> shop.db")]
    [InlineData("run 'pryvd component move shop/0 --to n1'", "run 'pryvd move shop --to n1'")]
    [InlineData("'pryvd data restore 3f9c02ab' undoes it", "'pryvd restore --from 3f9c02ab' undoes it")]
    [InlineData("'pryvd component restart shop.db/0.1'", "'pryvd restart shop.db/0.1'")]
    public void A_message_names_projects_and_services(string message, string expected)
    {
        Assert.Equal(expected, Shop.Translate(message));
        Assert.Equal(expected, Shop.Translate(expected));
    }

    [Theory]
    [InlineData("/var/lib/pryvd/homes/shop/0 and homes/shop/0.moved-3")]
    [InlineData("https://shop.web/0, shop.db.internal and shop.example")]
    [InlineData("workshop/0 and core/1")]
    [InlineData("its part of the private network")]
    [InlineData("cannot create instance of class")]
    [InlineData("'pryvd component forget-data shop.db/0.1'")]
    [InlineData("'pryvd backup create shop/0'")]
    public void Paths_other_names_and_the_targets_of_dangerous_commands_stay(string message) =>
        Assert.Equal(message, Shop.Translate(message));
}
