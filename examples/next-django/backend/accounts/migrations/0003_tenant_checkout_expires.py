from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = (("accounts", "0002_tenant_customer"),)
    operations = (migrations.AddField("tenant", "checkout_expires", models.DateTimeField(null=True)),)
