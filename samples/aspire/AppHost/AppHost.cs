using Millrace.Aspire;

var builder = DistributedApplication.CreateBuilder(args);

// A PostgreSQL of your own needs no Docker.
IResourceBuilder<IResourceWithConnectionString> shop = builder.Configuration["ConnectionStrings:shop"] is null
    ? builder.AddPostgres("postgres").WithInitFiles("../schema.sql").AddDatabase("shop", "postgres")
    : builder.AddConnectionString("shop");

var events = builder.AddMillrace("events").WithStream(shop);

builder.AddDotnetProject("shipping", "../Shipping/Shipping.csproj")
    .WithHttpEndpoint()
    .WithReference(events)
    .WaitFor(events);

builder.Build().Run();
